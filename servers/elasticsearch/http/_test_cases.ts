/**
 * The steps of the cases in `testdata/`.
 *
 * ```text
 * POST /i/_search {"size":0}            A request. Its body may go on in further lines.
 * template PUT /i/_doc/1 {…}            Sends nothing, but is the request of the `with` steps below it.
 * with "n":1                            That request, with this text in place of `…`.
 * ```
 *
 * An answer is the status and the body, with keys in order and fractions of five digits. Of an error it has
 * the type and, where that is another, the type of its root cause.
 */
import type { Session } from "../../../_internal/testing/recorded_cases.ts";
import type { Client } from "./_test_client.ts";

// deno-lint-ignore no-explicit-any
type Any = any;

/** The members that describe a server or a run, and not a result. */
const INCIDENTAL = new Set([
  "took",
  "ingest_took",
  "_shards",
  "_seq_no",
  "_primary_term",
  "_ingest",
]);
const REQUEST = /^(?<line>[A-Z]+ \/\S*)\s?(?<body>.*)$/s;
const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;
const LONG = /^-?\d{16,}$/;
const DIGITS = 5;
const WIDTH = 120;

function typesOf(error: Any): string {
  if (typeof error === "string") return "(a text)";
  const types = [error.type, error.root_cause?.[0]?.type].filter(Boolean);
  return [...new Set(types)].join(" from ");
}

function masked(key: string, value: Any): unknown {
  if (INCIDENTAL.has(key) || key === "timed_out" && value === false) return undefined;
  if (key === "error" && (value?.type ?? value?.root_cause)) return typesOf(value);
  if (value?.$long !== undefined) return BigInt(value.$long);
  const isFraction = typeof value === "number" && !Number.isInteger(value);
  return isFraction ? Number(value.toPrecision(DIGITS)) : value;
}

/** Reads a body, and keeps the digits of integers that a double would round. */
function parseBody(text: string): Any {
  const keepLong = (token: string) => LONG.test(token) ? `{"$long":"${token}"}` : token;
  return JSON.parse(text.replace(STRING_OR_NUMBER, keepLong), masked);
}

/** Writes JSON with sorted keys, and breaks up what is wider than `width`. */
function formatJson(value: Any, width: number): string {
  if (typeof value === "bigint") return `${value}`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value);

  const isList = Array.isArray(value);
  const [start, end] = isList ? "[]" : "{}";
  const members = (room: number): string[] =>
    isList
      ? value.map((item) => formatJson(item, room))
      : Object.keys(value).sort().map((key) => `"${key}":${formatJson(value[key], room)}`);
  const line = start + members(Infinity).join(",") + end;
  if (line.length <= width) return line;

  const broken = members(width - 2);
  if (broken.length === 1) return start + broken[0]! + end;
  return `${start}\n  ${broken.join(",\n").replaceAll("\n", "\n  ")}\n${end}`;
}

function describeToken({ token, start_offset, end_offset, position }: Any): string {
  return `${JSON.stringify(token)} ${start_offset}-${end_offset} at ${position}`;
}

async function answerTo(client: Client, request: string): Promise<string> {
  const { line, body } = REQUEST.exec(request)!.groups!;
  const response = await client.request(line!, body ? `${body}\n` : undefined);
  const text = await response.text();
  const isJson = text !== "" && response.headers.get("content-type")!.includes("json");
  if (!isJson) return `${response.status} ${text}`.trimEnd();

  const json = parseBody(text);
  // OpenSearch also sets this where it has taken a shortcut to the same result.
  if (!request.includes("terminate_after")) delete json.terminated_early;
  if (json.error) return `${response.status} ${response.ok ? formatJson(json, WIDTH) : json.error}`;
  if (json.tokens) return `${response.status} [${json.tokens.map(describeToken).join(", ")}]`;
  return `${response.status} ${formatJson(json, WIDTH)}`;
}

/** Returns a session that sends its steps to a server, and then closes `owner`. */
export function sessionOf(client: Client, owner?: AsyncDisposable): Session {
  let template = "";
  return {
    async run(input) {
      if (input.startsWith("template ")) {
        template = input.slice("template ".length);
        return "";
      }
      const isFilled = input.startsWith("with ");
      const request = isFilled ? template.replace("…", () => input.slice("with ".length)) : input;
      return await answerTo(client, request);
    },
    async [Symbol.asyncDispose]() {
      await owner?.[Symbol.asyncDispose]();
    },
  };
}

/** Deletes all that a case can leave in OpenSearch. */
export async function emptyOpenSearch(client: Client): Promise<void> {
  await client.ok("PUT /_cluster/settings", {
    persistent: { "*": null },
    transient: { "*": null },
  });
  await client.ok("DELETE /_data_stream/*");
  await client.ok("DELETE /*?expand_wildcards=all");
  for (const kind of ["_index_template", "_component_template", "_template", "_ingest/pipeline"]) {
    await client.ok(`DELETE /${kind}/*`);
  }
  const { metadata } = await client.ok("GET /_cluster/state/metadata");
  for (const id of Object.keys(metadata.stored_scripts ?? {})) {
    await client.ok(`DELETE /_scripts/${id}`);
  }

  // By default it compiles only 75 scripts in five minutes.
  const transient = { "script.max_compilations_rate": "10000/1m" };
  await client.ok("PUT /_cluster/settings", { transient });
}
