// The expected matches follow section 21.1 of PostgreSQL's manual.
import { assertEquals, assertThrows } from "@std/assert";
import { type LoginAttempt, parseRules } from "./hba.ts";

const from = (remote: string) => ({ addresses: { remote, local: "127.0.0.1" } });
const ATTEMPT: LoginAttempt = {
  user: "ann",
  database: "app",
  encrypted: false,
  ...from("127.0.0.1"),
};

Deno.test("a rule of `parseRules()` matches by type, database, user and address", () => {
  const cases: [rule: string, attempt: Partial<LoginAttempt>, matches: boolean][] = [
    ["local all all", {}, false],
    ["local all all", { addresses: undefined }, true],
    ["host all all all", { addresses: undefined }, false],
    ["host all all all", { encrypted: true }, true],
    ["hostssl all all all", {}, false],
    ["hostnossl all all all", { encrypted: true }, false],
    ["host x,app bob,ann all", {}, true],
    ['host "all" all all', {}, false],
    ["host sameuser all all", {}, false],
    ["host sameuser all all", { database: "ann" }, true],
    ["host all sameuser all", { user: "sameuser" }, true],
    ["host replication all all", { database: "replication" }, false],
    ["host all replication all", { user: "replication" }, true],
    ["host all all samehost", {}, true],
    ["host all all samehost", from("192.0.2.1"), false],
    ["host all all 192.0.2.0/25", from("192.0.2.127"), true],
    ["host all all 192.0.2.0/25", from("192.0.2.128"), false],
    ["host all all 192.0.2.0/25", from("::ffff:192.0.2.1"), true],
    ["host all all ::/0", {}, false],
    ["host all all ::1/128", from("::1"), true],
  ];
  for (const [text, attempt, matches] of cases) {
    const [rule] = parseRules(`${text} trust # A comment`);
    assertEquals(
      rule!.matches({ ...ATTEMPT, ...attempt }),
      matches,
      JSON.stringify([text, attempt]),
    );
  }
});

Deno.test("`parseRules()` names the line and the cause of a mistake", () => {
  const mistakes = {
    "remote all all trust": "the type must be",
    "host all all trust": 'expected "host DATABASE USER ADDRESS"',
    "local all all peer": 'expected "local DATABASE USER"',
    "host all all all cert": "cert needs hostssl",
    "host all +staff all md5": '"+staff" is not supported',
    "host all all name md5": '"name" is not all',
  };
  for (const [text, cause] of Object.entries(mistakes)) {
    assertThrows(() => parseRules(`\n${text}`), TypeError, `line 2 of the hba rules: ${cause}`);
  }
});
