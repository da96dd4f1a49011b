// @ts-nocheck: tests need no type annotations
/**
 * Replays the requests of `testdata/*.cases` through the JSON gateway, each case on a new member. They are
 * recorded from the `etcd` in `PATH`.
 *
 *     PATH [as USER] [take COUNT] JSON => STATUS JSON   COUNT is the number of messages to read of a stream
 *
 * Bytes are written as text. A user's password is `pw`. `headless` before the JSON compares the rest of an answer
 * that has a header only here; `keys.cases` has that difference.
 */
import { recordedCases, type Session } from "../../_internal/testing/recorded_cases.ts";
import { RealEtcd } from "../../raft/testdata/real_etcd.ts";
import { EtcdMember } from "./member.ts";

const REQUEST = /^(\S+)(?: as (\w+))?(?: take (\d+))?( headless)? (.*)$/;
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
  return `${response.status} ${JSON.stringify(convert(answers, bytes, atob)).slice(1, -1)}`;
}

function sessionOf(server: AsyncDisposable, send: Send): Session {
  const tokens = new Map<string, string>();
  return {
    run: (input) => answerOf(send, input, tokens),
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

recordedCases("EtcdServer answers as etcd does", {
  folder: new URL("./testdata/", import.meta.url),
  async startOurs() {
    const member = await EtcdMember.start({ auth: { bcryptCost: 4 } });
    const send: Send = (path, init) =>
      member.fetch(new Request(`http://etcd${path}`, init), { remoteAddr: {} });
    return sessionOf(member, send);
  },
  async startIncumbent() {
    const etcd = await RealEtcd.start();
    return sessionOf(etcd, (path, init) => fetch(`http://${etcd.endpoint}${path}`, init));
  },
});
