import { assertEquals } from "@std/assert";
import { compileGrok } from "./_grok.ts";

function fieldsOf(pattern: string, text: string): Record<string, string> | undefined {
  const fields = compileGrok(pattern, {})(text);
  return fields && Object.fromEntries(fields.map(({ name, value }) => [name, value]));
}

const CASES: readonly (readonly [name: string, text: string, found: string | undefined])[] = [
  ["NUMBER", "took -.5 s", "-.5"],
  ["NUMBER", "v12.25.", "12.25"],
  ["POSINT", "0 07 70", "70"],
  ["QS", String.raw`say "a \" b" now`, String.raw`"a \" b"`],
  ["UUID", "id=0f8e2d1c-aaaa-4bbb-8ccc-0123456789AB;", "0f8e2d1c-aaaa-4bbb-8ccc-0123456789AB"],
  ["EMAILADDRESS", "<ada.l+news@mail.example.org>", "ada.l+news@mail.example.org"],
  ["IPV4", "192.0.2.256", undefined],
  ["IP", "from 192.0.2.255:80", "192.0.2.255"],
  ["IP", "[2001:db8::8:1]", "2001:db8::8:1"],
  ["IP", "1:2:3:4:5:6:7:8", "1:2:3:4:5:6:7:8"],
  ["IP", "::ffff:192.0.2.1", "::ffff:192.0.2.1"],
  ["IP", "fe80::1%eth0 up", "fe80::1%eth0"],
  ["IP", "at 12:30:45", undefined],
  ["HOSTPORT", "to db-1.example.org:5432,", "db-1.example.org:5432"],
  ["URIPATHPARAM", "GET /a/b%20c?x[]=1&y=/ HTTP", "/a/b%20c?x[]=1&y=/"],
  ["MONTH", "Marble, March", "March"],
  ["TIMESTAMP_ISO8601", "at 2031-12-31T23:59:60.25+05:30 ", "2031-12-31T23:59:60.25+05:30"],
  ["TIMESTAMP_ISO8601", "2031-01-09 08:05 x", "2031-01-09 08:05"],
  ["SYSLOGTIMESTAMP", "<13>Feb  3 04:05:06 host", "Feb  3 04:05:06"],
  ["LOGLEVEL", "[WARNING]", "WARNING"],
];

Deno.test("grok's patterns find the whole of what they name", () => {
  for (const [name, text, found] of CASES) {
    assertEquals(fieldsOf(`%{${name}:found}`, text)?.found, found, `${name} in ${text}`);
  }
});

Deno.test("`COMBINEDAPACHELOG` captures the fields of an access log", () => {
  const timestamp = "09/Mar/2031:17:02:44 +0100";
  const read = (rest: string) =>
    fieldsOf("%{COMBINEDAPACHELOG}", `::1 - ada [${timestamp}] ${rest}`);
  const common = { clientip: "::1", ident: "-", auth: "ada", timestamp, referrer: '"-"' };

  assertEquals(read('"PUT /a?b HTTP/1.1" 201 17 "-" "curl/8"'), {
    ...common,
    verb: "PUT",
    request: "/a?b",
    httpversion: "1.1",
    response: "201",
    bytes: "17",
    agent: '"curl/8"',
  });
  assertEquals(read('"-" 408 - "-" ""'), {
    ...common,
    rawrequest: "-",
    response: "408",
    agent: '""',
  });
});
