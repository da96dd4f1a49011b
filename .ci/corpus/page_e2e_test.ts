import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { PAGE, renderPage } from "./page.ts";

/** The formatter breaks lines anew, and may escape a character. */
function toWords(text: string): string[] {
  return text.replaceAll("\\", "").trim().split(/\s+/);
}

Deno.test("the page of differences lists those of the cases", async () => {
  assertEquals(
    toWords(Deno.readTextFileSync(PAGE)),
    toWords(await renderPage()),
    "Run `deno task script .ci/corpus/write_page.ts`",
  );
});
