import { assertStringIncludes } from "@std/assert";
import { describeMapping } from "./_page_mapping.ts";

Deno.test("describeMapping() keeps the digits of a long number", async () => {
  const body = '{"i":{"mappings":{"properties":{"sku":{"null_value":9007199254740993}}}}}';
  const described = JSON.stringify(
    await describeMapping(() => Promise.resolve(new Response(body)), "i"),
  );
  assertStringIncludes(described, '"null_value: 9007199254740993"');
  assertStringIncludes(described, 'null_value\\": 9007199254740993');
});
