// @ts-nocheck: tests need no type annotations
/** Quickwit's scenarios of Elasticsearch's API, without the steps that are marked as its own. */
import { assertEquals } from "@std/assert";
import { join, parse as parsePath } from "@std/path";
import { parse as parseYaml } from "@std/yaml";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { SUITES } from "../../../_internal/testing/suites.ts";
import { HttpClient } from "../../../web/http_client/mod.ts";
import { SearchServer } from "./server.ts";

const ROOT = join(SUITES, "search", "elasticsearch");
/**
 * These expect Quickwit's dynamic mapping, in which one string field is both `keyword` and `text`.
 * In Elasticsearch it is `text`, with the multi-field `name.keyword`.
 */
const KNOWN = [8, 9, 10].map((step) =>
  `es_field_capabilities/0001-field-capabilities #${step}: /fields/name/keyword`
);
/** One step asks for more than Elasticsearch's own 278,300 bytes, which ours may or may not take. */
const SIZE = /0020-stats #1: .*size_in_bytes$/;

/** Reads a file as it is published, or converted to JSON. */
function readSteps(path: string) {
  const text = Deno.readTextFileSync(path);
  if (path.endsWith(".json")) return [JSON.parse(text)].flat();
  return text.split("\n---").map((step) =>
    parseYaml(step, { schema: "core", allowDuplicateKeys: true })
  ).filter(Boolean);
}

function holds(condition: string, value): boolean {
  const prefix = /^val\.startswith\('(.*)'\)$/.exec(condition)?.[1];
  if (prefix !== undefined) return value.startsWith(prefix);
  const [, subject, operator, operand] = /^(len\(val\)|val) ?(==|>|!=) ?(.*)$/.exec(condition)!;
  const left = subject === "val" ? value : value?.length;
  const right = JSON.parse(operand.replaceAll("'", '"'));
  if (left === undefined) return false;
  return operator === ">" ? left > right : (left === right) === (operator === "==");
}

/** Returns the path at which a value lacks what is expected. */
function mismatch(value, expected, path = ""): string | undefined {
  if (typeof expected !== "object" || expected === null) {
    return value === expected ? undefined : path;
  }
  if ("$expect" in expected) return holds(expected.$expect, value) ? undefined : path;
  if (typeof value !== "object" || value === null) return path;
  if (Array.isArray(expected) && value.length !== expected.length) return `${path}/length`;
  return Object.keys(expected).map((name) =>
    mismatch(value[name], expected[name], `${path}/${name}`)
  )
    .find((found) => found !== undefined);
}

function bodyOf(step, folder: string, previous): string | Uint8Array | null {
  if (step.body_from_file) return Deno.readFileSync(join(folder, step.body_from_file));
  if (step.ndjson) return step.ndjson.map((line) => `${JSON.stringify(line)}\n`).join("");
  const fill = (_, value) =>
    value?.$previous ? previous[/"(.*)"/.exec(value.$previous)![1]] : value;
  return JSON.stringify(step.json, fill) ?? null;
}

class Run {
  readonly failures: string[] = [];
  steps = 0;
  #previous;

  constructor(readonly url: string, readonly client: HttpClient) {}

  async #step(step, folder: string): Promise<string | undefined> {
    const url = new URL(step.endpoint, this.url), previous = this.#previous;
    for (const [name, value] of Object.entries(step.params ?? {})) {
      url.searchParams.set(name, value);
    }
    for (const method of [step.method].flat()) {
      // Unlike fetch(), this client sends a body with GET.
      const body = bodyOf(step, folder, previous), { headers = {}, status_code = 200 } = step;
      using response = await this.client.request(url, { method, headers, body });
      const text = new TextDecoder().decode(await response.bytes());
      this.#previous = JSON.parse(text);
      if (status_code !== null && response.status !== status_code) {
        return `${response.status} ${text.slice(0, 300)}`;
      }
      const found = mismatch(this.#previous, step.expected ?? {});
      if (found !== undefined) return found;
    }
  }

  async folder(name: string, outer: object): Promise<void> {
    const folder = join(ROOT, name), entries = [...Deno.readDirSync(folder)];
    const read = (file: string) => readSteps(join(folder, file));
    const files = (pattern: RegExp) =>
      entries.map(({ name }) => name).filter((file) =>
        pattern.test(file) && !file.includes(".quickwit.")
      ).sort();
    const context = Object.assign({}, outer, ...files(/^_ctx/).flatMap(read));
    const applies = ({ engines = context.engines }) => engines?.includes("elasticsearch") ?? true;
    const run = async (file: string) => {
      for (const [at, step] of read(file).filter(applies).entries()) {
        const failure = await this.#step({ ...context, ...step }, folder);
        if (failure !== undefined) {
          this.failures.push(`${name}/${parsePath(file).name} #${at + 1}: ${failure}`);
        }
        if (file[0] !== "_") this.steps++;
      }
    };
    for (const file of [...files(/^_setup/), ...files(/^\d/)]) await run(file);
    for (const inner of entries.filter(({ isDirectory }) => isDirectory)) {
      await this.folder(name ? `${name}/${inner.name}` : inner.name, context);
    }
    for (const file of files(/^_teardown/)) await run(file);
  }
}

ifAllowed.test("SearchServer passes Quickwit's scenarios of Elasticsearch's API", async () => {
  await using server = await SearchServer.start({ port: 0 });
  await using client = new HttpClient();
  const run = new Run(server.url, client);
  await run.folder("", {});
  assertEquals([run.steps, run.failures.filter((failure) => !SIZE.test(failure))], [151, KNOWN]);
});
