// Slow: it replays whole scripts.
// Needs Deno: system calls.
/**
 * Runs `testdata/*.cases` on the fake kernel. The steps are:
 *
 *     $ WORDS [< INPUT]                 `groundwork containers WORDS`
 *     > METHOD PATH [JSON] [| FIELDS]   a request, with its status and its answer or some fields of that
 *     : WORD …                          one of `ACTIONS`, with the step's further lines
 *
 * With `~` before it, a step is repeated until it gives its output. `$DIR` is the machine's folder, `$R` its
 * registry, `$ID` the last `Id` that a request returned, and `@NAME` a container's ID.
 */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { type Place, recordedCases, type Session } from "../../_internal/testing/recorded_cases.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { readChunks } from "./_streams.ts";
import { HAS_FAKE_KERNEL, putFile } from "./_test_kernel.ts";
import { Machine, tarOf } from "./_test_machine.ts";
import type { Described } from "./commands/command.ts";
import { readEntries } from "./images/archive.ts";

const STEP = /^(?<repeats>~ )?(?<kind>[$>:]) (?<written>.*)$/;
/** How long a step that repeats is given while its output is not known. */
const SETTLING_MS = 1_000;

/** Picks paths such as `State.Status`; one through a list gives a list. */
function pick(value: Described, fields: string): string {
  const follow = (inner: Described, name: string): Described =>
    Array.isArray(inner) && !/^\d|length/.test(name)
      ? inner.map((item) => follow(item, name))
      : inner?.[name];
  return fields.split(" ").map((path) =>
    JSON.stringify(path.split(".").filter(Boolean).reduce(follow, value)) ?? "-"
  ).join(" ");
}

const ACTIONS: Record<string, (machine: Machine, rest: string, text: string) => unknown> = {
  file: (_, path, text) => putFile(path, text),
  /** An archive of the lines `NAME TEXT`; a text `<PATH` is that file. */
  tar: async (_, path, text) =>
    putFile(
      path,
      await tarOf(
        Object.fromEntries(
          [...text.matchAll(/(\S+) ?(.*)/g)].map((
            [, name, body],
          ) => [name, body![0] === "<" ? Deno.readFileSync(body!.slice(1)) : body]),
        ),
      ),
    ),
  show: (_, path) => Deno.readTextFileSync(path).trimEnd(),
  list: (_, path) => [...Deno.readDirSync(path)].map(({ name }) => name).sort().join(" "),
  entries: async (_, path) =>
    (await Array.fromAsync(readEntries(readChunks(path)), ([header]) => header.path)).join(" "),
  target: (_, path) => Deno.readLinkSync(path),
  remove: (_, path) => Deno.remove(path, { recursive: true }),
  link: (_, rest) => Deno.symlink(...rest.split(" ") as [string, string]),
  /** The system calls since the last `calls` that match a pattern. */
  calls: ({ kernel }, pattern) =>
    kernel.calls.splice(0).filter((call) => pattern && new RegExp(pattern).test(call)).join("\n"),
  launch: ({ lastLaunch }, fields) => pick(lastLaunch!, fields),
  init: (machine) => machine.init(),
  user: ({ kernel }, id) => void (kernel.userId = Number(id)),
  side: ({ kernel }, side) => void (kernel.isChild = side === "child"),
  restart: (machine) => machine.restart(),
};

function normalize(text: string, { folder, registry }: Machine): string {
  return text.replaceAll(folder, "$DIR").replaceAll(`127.0.0.1:${registry.port}`, "$R")
    .replace(/\$DIR\/data\/containers\/\w+/g, "$C").replace(/\$C\/diff/g, "$ROOT")
    .replace(/[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, "<uuid>")
    .replace(/(?<![0-9a-f])(?:[0-9a-f]{64}|[0-9a-f]{25}|[0-9a-f]{12})(?![0-9a-f])/g, "<id>")
    .replace(/2\d{3}-\d\d-\d\dT[\d:.]+Z/g, "<time>").replace(/\b1\d{9}(?:\d{9})?\b/g, "<time>")
    .replace(/Less than a second|\d+ (?:seconds?|minutes?)/g, "<age>").replace(
      /\b500\d{4}\b/g,
      "<pid>",
    )
    .replace(/(?<=127\.0\.0\.1:|Port":"?)\d{4,5}/g, "<port>").replace(
      /(?<=size: |"Size":)\d{3}(?=\D)/g,
      "<size>",
    )
    .replace(/"[\w ]+ containers repair"/, '"containers repair"').replaceAll("\x1b", "\\e").replace(
      /\r/g,
      "",
    ).replace(/ {2,}/g, "  ").replace(/ +$/gm, "");
}

async function startSession({ answers }: Place): Promise<Session> {
  const machine = await Machine.start();
  let lastId = "";
  const fill = (text: string) =>
    text.replaceAll("$DIR", machine.folder).replace(/\$R\b/g, `127.0.0.1:${machine.registry.port}`)
      .replaceAll("$ID", lastId)
      .replace(/\B@(\w+)/g, (_, name) => machine.engine.get(name).record.Id);
  const request = async (line: string): Promise<string> => {
    const [, method, path, body, fields] = /^(\w+) (\S+) ?(.*?)(?: ?\| (.*))?$/.exec(line)!;
    const bytes = body![0] === "<" ? Deno.readFileSync(body!.slice(1)) : body || null;
    using response = await machine.client.request(method!, path!.replace(/\?.*/, ""), {
      query: Object.fromEntries(new URLSearchParams(/\?.*/.exec(path!)?.[0])),
      body: bytes,
    });
    // Frames of output show their stream.
    const text = Buffer.from(await response.bytes()).toString("latin1").replace(
      /([^\n])\0{6}[^]/g,
      (_, stream) => `${stream.charCodeAt(0)}|`,
    ).trimEnd();
    lastId = /^\{"Id":"(\w+)"/.exec(text)?.[1] ?? lastId;
    const shown = fields
      ? text.split("\n").map((one) => pick(JSON.parse(one), fields)).join("\n")
      : text;
    return `${response.status} ${shown}`;
  };
  const perform = (kind: string, line: string, text: string): unknown => {
    if (kind === ">") return request(line).catch((error) => `${error.code}: ${error.message}`);
    if (kind === "$") {
      const words = line.split(" < ")[0]!.match(/'[^']*'|\S+/g)!;
      return machine.command(words.map((word) => word.replace(/^'|'$/g, "")));
    }
    const [action, ...rest] = line.split(" ");
    return ACTIONS[action!]!(machine, rest.join(" "), fill(text));
  };

  async function run(input: string, expected: string | undefined): Promise<string> {
    const [first, ...more] = input.split("\n");
    const { repeats, kind, written } = STEP.exec(first!)!.groups!;
    const line = fill(written!);
    const text = more.map((one) => `${one}\n`).join("");
    const typed = line.split(" < ")[1];
    const runOnce = async (): Promise<string> => {
      const output = await machine.capture(() => perform(kind!, line, text), typed && `${typed}\n`);
      return normalize(output, machine).split("\n").filter(Boolean).join("\n");
    };

    if (!repeats) return await runOnce();
    if (answers === undefined) return await sleep(SETTLING_MS).then(runOnce);
    await eventually(written!, async () => {
      assertEquals(await runOnce(), expected);
      return true;
    });
    return expected!;
  }
  return { run, [Symbol.asyncDispose]: () => machine[Symbol.asyncDispose]() };
}

recordedCases("The engine gives its outputs", {
  folder: new URL("./testdata/", import.meta.url),
  ignore: !HAS_FAKE_KERNEL,
  quickShare: 1 / 4,
  startOurs: startSession,
});
