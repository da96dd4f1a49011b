import { assertEquals } from "@std/assert";
import { CASE_FILES, outcomeOf, readCases } from "./_test_cases.ts";
import { open } from "./_test_client.ts";

for (const name of CASE_FILES) {
  Deno.test(`the requests about ${name} have the outcomes that OpenSearch gave`, async () => {
    await using client = await open();
    for (const { request, expected } of await readCases(name)) {
      assertEquals(await outcomeOf(client, request), expected, request);
    }
  });
}
