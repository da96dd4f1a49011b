// @ts-nocheck: tests need no type annotations
/**
 * Replays the requests of `testdata/*.txt` through the JSON gateway, each file on a new member.
 * `GROUNDWORK_RECORD_ETCD=1` starts the `etcd` in `PATH` instead, and writes its answers into the files.
 *
 *     > PATH [as USER] [take COUNT] JSON   a request; COUNT is the number of messages to read of a stream
 *     < STATUS JSON                        etcd's answer
 *     ! REASON                             a known difference: our answer is another one
 *
 * Bytes are written as text. A user's password is `pw`. `headless` before the JSON compares the rest of an answer
 * that has a header only here; `keys.txt` has that difference.
 */
import { assertEquals, assertNotEquals } from "@std/assert";
import { setting } from "../../_internal/testing/settings.ts";
import { RealEtcd } from "../testdata/real_etcd.ts";
import { EtcdMember } from "./member.ts";

const FOLDER = new URL("./testdata/", import.meta.url);
const REQUEST = /^> (\S+)(?: as (\w+))?(?: take (\d+))?( headless)? (.*)$/;
/** These differ between two runs of etcd, or repeat another field. */
const IGNORED = new Set([
  "cluster_id",
  "member_id",
  "raft_term",
  "message",
  "http_status",
  "token",
]);

function convert(
  value: unknown,
  bytes: RegExp,
  code: (text: string) => string,
  name = "",
): unknown {
  if (typeof value === "string") return bytes.test(name) ? code(value) : value;
  if (Array.isArray(value)) return value.map((item) => convert(item, bytes, code, name));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name]) => !IGNORED.has(name) && !(name === "TTL" && "grantedTTL" in value))
      .map(([name, field]) => [name, convert(field, bytes, code, name)] as const)
      .toSorted(([a], [b]) => a < b ? -1 : 1),
  );
}

async function readLines(body: ReadableStream<Uint8Array>, count: number): Promise<string[]> {
  let text = "";
  for await (const chunk of body) {
    text += new TextDecoder().decode(chunk);
    if (text.split("\n").length > count) break;
  }
  return text.trim().split("\n").slice(0, count);
}

type Send = (path: string, init: RequestInit) => Promise<Response>;

async function answerOf(send: Send, line: string, tokens: Map<string, string>): Promise<string> {
  const [, path, user, count = "1", headless, json] = REQUEST.exec(line)!;
  const post = (path: string, body: string, authorization = "") =>
    send(`/v3/${path}`, {
      method: "POST",
      body,
      headers: authorization ? { authorization } : {},
    });
  if (user && !tokens.has(user)) {
    const login = await post("auth/authenticate", JSON.stringify({ name: user, password: "pw" }));
    tokens.set(user, (await login.json()).token);
  }
  const bytes = /^(lock|election)/.test(path) ? /^(key|value|name)$/ : /^(keys?|range_end|value)$/;
  const requests = JSON.parse(`[${json}]`).map((each) =>
    JSON.stringify(convert(each, bytes, btoa))
  );
  const response = await post(path, requests.join(""), tokens.get(user));
  const answers = (await readLines(response.body!, Number(count))).map((text) => JSON.parse(text));
  if (headless) delete answers[0].header;
  // etcd refuses the tokens of before a change of users or roles.
  if (path.startsWith("auth/") && !/get|list/.test(path)) tokens.clear();
  return `< ${response.status} ${JSON.stringify(convert(answers, bytes, atob)).slice(1, -1)}`;
}

for (const { name } of Deno.readDirSync(FOLDER)) {
  Deno.test(`EtcdServer answers ${name} as etcd did, except where that is marked`, async () => {
    const file = new URL(name, FOLDER);
    const lines = Deno.readTextFileSync(file).split("\n");
    const tokens = new Map<string, string>();
    if (setting("GROUNDWORK_RECORD_ETCD")) {
      await using etcd = await RealEtcd.start();
      const send: Send = (path, init) => fetch(`http://${etcd.endpoint}${path}`, init);
      const recorded = [];
      for (const line of lines.filter((line) => !line.startsWith("<"))) {
        recorded.push(line);
        if (line.startsWith(">")) {
          recorded.push(await answerOf(send, line, tokens));
        }
      }
      return Deno.writeTextFileSync(file, recorded.join("\n"));
    }
    await using member = await EtcdMember.start({ auth: { bcryptCost: 4 } });
    const send: Send = (path, init) =>
      member.fetch(new Request(`http://etcd${path}`, init), { remoteAddr: {} } as never);
    const [ours, theirs] = [[] as string[], [] as string[]];
    for (const [at, line] of lines.entries()) {
      if (!line.startsWith(">")) continue;
      const answer = await answerOf(send, line, tokens);
      if (lines[at + 2]?.startsWith("!")) {
        assertNotEquals(answer, lines[at + 1], `${line} now agrees`);
      } else if (answer !== lines[at + 1]) {
        ours.push(line, answer);
        theirs.push(line, lines[at + 1]);
      }
    }
    assertEquals(ours.join("\n"), theirs.join("\n"));
  });
}
