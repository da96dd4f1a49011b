/** The everyday calls of the guides on JSON and on patterns, each with a small and a large input. */
import "../_optional_variables.ts";
import {
  applyPatch,
  diff,
  edit,
  equal,
  format,
  JsonLinesParseStream,
  JsonParseStream,
  JsonPath,
  JsonPointer,
  mergePatch,
  parse,
  stringify,
} from "../../parser/json/mod.ts";
import { Re2 } from "../../parser/regexp/mod.ts";
import { addRow, orders, peer } from "../_rows.ts";

const jsonc = await peer("jsonc-parser@3.3.1");
const { default: json5 } = await peer("json5@2.2.3");
const lossless = await peer("lossless-json@4.0.2");
const { default: stableStringify } = await peer("safe-stable-stringify@2.5.0");
const { default: jsonPatch } = await peer("fast-json-patch@3.1.1");
const { default: deepEqual } = await peer("fast-deep-equal@3.1.3");
const { default: jsonMergePatch } = await peer("json-merge-patch@1.0.2");
const { JSONPath } = await peer("jsonpath-plus@10.3.0");
const { JSONParser } = await peer("@streamparser/json@0.0.22");
const { RE2JS } = await peer("re2js@1.1.0");

const CHUNK_BYTES = 65_536;

function streamOf(text: string): () => ReadableStream<Uint8Array> {
  const bytes = new TextEncoder().encode(text);
  const chunks = Array.from(
    { length: Math.ceil(bytes.length / CHUNK_BYTES) },
    (_, at) => bytes.subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES),
  );
  return () => ReadableStream.from(chunks);
}

/** JSON Lines as people write it with the platform's streams. */
function linesByHand(): TransformStream<string, unknown> {
  let rest = "";
  return new TransformStream({
    transform(chunk, controller): void {
      const lines = (rest + chunk).split("\n");
      rest = lines.pop()!;
      for (const line of lines) controller.enqueue(JSON.parse(line));
    },
  });
}

for (const count of [2, 500]) {
  const row = (title: string, contestants: Parameters<typeof addRow>[1]) =>
    addRow(`json: ${title}, ${count}`, contestants);
  const value = { orders: orders(count) };
  const text = JSON.stringify(value);
  const commented = `// Orders\n${JSON.stringify(value, null, 2)}`;
  const changed = JSON.parse(text);
  changed.orders[1].customer.name = "Ada";
  const same = JSON.parse(text);
  const patch = diff(value, changed);

  await row("comments", {
    groundwork: () => parse(commented, { dialect: "jsonc" }),
    "jsonc-parser": () => jsonc.parse(commented),
  });
  await row("JSON5", {
    groundwork: () => parse(commented, { dialect: "json5" }),
    json5: () => json5.parse(commented),
  });
  await row("exact numbers", {
    groundwork: () => stringify(parse(text, { numbers: "source" })),
    "lossless-json": () => lossless.stringify(lossless.parse(text)),
  });
  await row("sorted keys", {
    groundwork: () => stringify(value, { keyOrder: "sorted" }),
    "safe-stable-stringify": () => stableStringify(value),
  });
  await row("edit", {
    groundwork: () => edit(commented, "/orders/1/id", 7),
    "jsonc-parser": () =>
      jsonc.applyEdits(commented, jsonc.modify(commented, ["orders", 1, "id"], 7, {})),
  });
  await row("format", {
    groundwork: () => format(text).trim(),
    "jsonc-parser": () =>
      jsonc.applyEdits(text, jsonc.format(text, undefined, { tabSize: 2, insertSpaces: true })),
  });

  const path = new JsonPath("$.orders[?@.status == 'paid'].customer.name");
  await row("JSONPath", {
    groundwork: () => path.values(value),
    "jsonpath-plus": () =>
      JSONPath({ path: "$.orders[?(@.status == 'paid')].customer.name", json: value }),
  });
  await row("a pointer", {
    groundwork: () => new JsonPointer("/orders/1/customer/name").get(value),
    "fast-json-patch": () => jsonPatch.getValueByPointer(value, "/orders/1/customer/name"),
  });
  await row("diff", {
    groundwork: () => diff(value, changed),
    "fast-json-patch": () => jsonPatch.compare(value, changed),
  });
  await row("a patch, on a copy", {
    groundwork: () => applyPatch(value, patch),
    "fast-json-patch": () => jsonPatch.applyPatch(value, patch, false, false).newDocument,
  });
  await row("a merge patch, on a copy", {
    groundwork: () => mergePatch(value, { page: { next: 2 } }),
    "json-merge-patch": () =>
      jsonMergePatch.apply(jsonPatch.deepClone(value), { page: { next: 2 } }),
  });
  await row("equal", {
    groundwork: () => equal(value, same),
    "fast-deep-equal": () => deepEqual(value, same),
  });

  const lines = streamOf(value.orders.map((order) => `${JSON.stringify(order)}\n`).join(""));
  await row("JSON Lines", {
    groundwork: () => Array.fromAsync(lines().pipeThrough(new JsonLinesParseStream())),
    "by hand": () =>
      Array.fromAsync(
        lines().pipeThrough(new TextDecoderStream() as TransformStream).pipeThrough(linesByHand()),
      ),
  });
  const whole = streamOf(text);
  await row("a stream", {
    groundwork: () =>
      Array.fromAsync(whole().pipeThrough(new JsonParseStream({ select: "$.orders[*]" }))),
    async "@streamparser/json"(): Promise<unknown[]> {
      const items: unknown[] = [];
      const parser = new JSONParser({ paths: ["$.orders.*"], keepStack: false });
      parser.onValue = ({ value }: { value: unknown }) => items.push(value);
      for await (const chunk of whole()) parser.write(chunk);
      return items;
    },
  });

  const pattern = String.raw`(\w+)@(\w+)\.example`;
  const [ours, theirs] = [new Re2(pattern), RE2JS.compile(pattern)];
  await addRow(`regexp: replace, ${count}`, {
    groundwork: () => ours.replaceAll(text, "$2"),
    re2js: () => theirs.matcher(text).replaceAll("$2"),
  });
}
