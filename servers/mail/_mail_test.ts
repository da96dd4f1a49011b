import { assert, assertEquals, assertGreater } from "@std/assert";
import { Buffer } from "node:buffer";
import { Random } from "../../_internal/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { decodeCharset, decodeTransfer, decodeWords } from "./_decode.ts";
import { parseAddresses, parseDate, parseParameterized } from "./_fields.ts";
import { formatAddresses, isInline, Mail } from "./_mail.ts";
import { RICH_MESSAGE } from "./_test_client.ts";

function read(source: string | Uint8Array): Mail {
  const entry = { number: 1, id: "a", receivedMs: 0, sizeBytes: 0, isRead: false, tags: [] };
  const envelope = { from: "", to: [], clientName: "", clientAddress: "", username: "" };
  return new Mail(entry, envelope, Buffer.from(source));
}

Deno.test("`decodeWords()` joins neighbours, also within a character, and leaves the rest", () => {
  const cases = [
    ["=?ISO-8859-1?Q?a?= b", "a b"],
    ["=?ISO-8859-1?Q?a?=  =?ISO-8859-2?Q?_b?=", "a b"],
    ["=?utf-8?q?=C3?= =?utf-8?B?pA==?=!", "ä!"],
    ["=?utf-8*de?q?=C3=A4?=", "ä"],
    ["=?iso-2022-jp?B?GyRCJCIbKEI=?= =?iso-2022-jp?B?GyRCJCQbKEI=?=", "あい"],
    ["=?iso-8859-1?q?café?=", "café"],
    ["=?unknown?q?caf=E9?=", "café"],
    ["=?utf-8?x?a?= 2=?", "=?utf-8?x?a?= 2=?"],
  ];
  for (const [text, expected] of cases) assertEquals(decodeWords(text!), expected);
});

Deno.test("`decodeCharset()` knows mailers' names, and guesses where there is none", () => {
  const cases = [
    ["\x93\xfa", "cp932", "日"],
    ["\x80", "windows-1252", "€"],
    ["\xc3\xa4", "US-ASCII", "ä"],
    ["\xe4", "", "ä"],
    ["A+ImIDkQ. 1 +- 1", "utf-7", "A≢Α. 1 + 1"],
  ];
  for (const [bytes, charset, expected] of cases) {
    assertEquals(decodeCharset(Buffer.from(bytes!, "latin1"), charset), expected);
  }
});

Deno.test("`decodeTransfer()` forgives what mailers get wrong", () => {
  const decode = (text: string, encoding: string) =>
    `${decodeTransfer(Buffer.from(text), encoding)}`;
  assertEquals(decode("a=\r\nb= \nc=3d=XY=", "quoted-printable"), "abc==XY");
  assertEquals(decode("Y!Q==\r\nYg==\r\nY2\r\nQ=\r\nA list's footer", "base64"), "abcd");
  assertEquals(decode("\nbegin 644 cat.txt\r\n#0V%T\r\n!0\r\n`\r\nend\r\n", "x-uuencode"), "Cat@");
});

Deno.test("`parseParameterized()` reads quotes, comments and continued parameters", () => {
  const cases = [
    ['a/b (comment); name="x;\\"y" (other)', 'x;"y'],
    ["a/b; NAME = my report(1).pdf; name=second", "my report(1).pdf"],
    ['a/b; name="=?utf-8?q?=C3=A4?=.pdf"', "ä.pdf"],
    ["a/b; name=old; name*1*=%A4; name*0*=utf-8'de'%C3; name*2=%20", "ä%20"],
    ["a/b; name*=iso-8859-1''%E4", "ä"],
  ];
  for (const [field, name] of cases) {
    const { value, parameters } = parseParameterized(field);
    assertEquals([value, parameters.get("name")], ["a/b", name]);
  }
});

Deno.test("`parseAddresses()` reads names, groups, comments and routes", () => {
  const cases = [
    ['"Lovelace, Ada" <ada@a.test>,bob@b.test (Bob)', "Lovelace, Ada <ada@a.test>, bob@b.test"],
    ["Team: a@a.test, B  (x) C <b@b.test>;, c@c.test", "a@a.test, B C <b@b.test>, c@c.test"],
    ["a . b @ a.test, c@c.test d@d.test", "a.b@a.test, c@c.test d@d.test"],
    ["undisclosed-recipients:;", ""],
    ["<@one,@two:a@a.test>, 用户@例子.test", "a@a.test, 用户@例子.test"],
    ['=?utf-8?q?A,_B?= <"a b"@a.test>', 'A, B <"a b"@a.test>'],
  ];
  for (const [field, expected] of cases) {
    assertEquals(formatAddresses(parseAddresses(field!)), expected);
  }
});

Deno.test("`parseDate()` reads offsets and obsolete forms", () => {
  const cases = [
    ["Fri, 21 Nov 1997 09:55:06 -0330", "1997-11-21T13:25:06Z"],
    ["21 Nov 97 09:55 (noon) EST", "1997-11-21T14:55:00Z"],
    ["1 January 2030 1:02:03", "2030-01-01T01:02:03Z"],
  ];
  for (const [field, time] of cases) assertEquals(parseDate(field)?.timeMs, Date.parse(time!));
  assertEquals(parseDate("yesterday"), undefined);
});

Deno.test("`Mail` finds the texts, files and links among nested parts, with either line break", () => {
  for (const lineBreak of ["\n", "\r\n"]) {
    const mail = read(RICH_MESSAGE.replaceAll("\n", lineBreak));
    assertEquals([mail.subject, mail.defects], ["Grüße", []]);
    assertEquals(mail.text().head(Infinity), "Café (see https://a.test/plain).");
    assertEquals(mail.links(), ["https://a.test/?a=1&b=2", "https://a.test/plain"]);
    assertEquals(
      mail.files.map((part) => [part.path, part.filename, isInline(part), `${part.content()}`]),
      [["1.2.2", "", true, "PNG"], ["2", "ä.pdf", false, "PDF"]],
    );
    assert(mail.htmlWith(({ path }) => path).includes('<img src="1.2.2">'));
  }
});

Deno.test("`Mail.text()` falls back on the text of the HTML", () => {
  const html = "<style>p{}</style><h1>Hi</h1><p>See\n <a href='/x'>this</a> &amp; that";
  assertEquals(
    read(`Content-Type: text/html\n\n${html}`).text().head(Infinity),
    "Hi\nSee this ( /x ) & that",
  );
});

Deno.test("`Mail` names the ways in which a message is malformed or too large", () => {
  const multipart = (boundary: unknown) =>
    `Content-Type: multipart/mixed; boundary=${boundary}\n\n`;
  const nested = Array.from({ length: 1_000 }, (_, index) => `${multipart(index)}--${index}\n`);
  const cases = [
    ["Subject: a\nno field\n\nbody", "A header has a line that is not a field."],
    ["Content-Type: multipart/mixed\n\nbody", "A multipart body has no parts."],
    [`${multipart("b")}--b\n\none\n--bb\n`, "A multipart body lacks its closing boundary."],
    [multipart("b") + "--b\n".repeat(2_000), "It has more than 1000 parts."],
    [nested.join(""), "Its parts are nested more than 32 deep."],
    [`a: ${"b".repeat(100)}\n`.repeat(6_000), "Its headers are larger than 524288 bytes."],
  ];
  for (const [source, defect] of cases) assertEquals(read(source!).defects.at(-1), defect);
});

Deno.test("`Mail` reads any damaged copy of a message (seeded)", () => {
  const marks = Buffer.from('\n\r"(\\<>=?;:*%-\xff', "latin1");
  let files = 0;
  for (const seed of drawSeeds(300, { first: 0 })) {
    const random = new Random(seed);
    const source = Buffer.from(RICH_MESSAGE);
    for (let count = 0; count < 12; count++) {
      source[random.below(source.length)] = marks[random.below(marks.length)]!;
    }

    const mail = read(source);
    const texts = [
      mail.subject,
      mail.text().head(Infinity),
      formatAddresses(mail.addresses("to")),
      ...mail.links(),
    ];
    const sizes = mail.files.map((part) => part.filename.length + part.content().length);
    assert(
      [...texts.map(({ length }) => length), ...sizes].every((size) => size <= source.length),
      `seed ${seed}`,
    );
    files += sizes.length;
  }
  if (IS_SHORT_FORM) assertGreater(files, 100);
});

Deno.test("`Mail` does not repeat work for each reference or each line like a boundary", () => {
  const head = "Content-Type: multipart/related; boundary=b\n\n--b\n";
  const image = "--b\nContent-Type: image/png\nContent-ID: <a>\n\n\n--b--\n";
  let calls = 0;
  const html = read(`${head}Content-Type: text/html\n\ncid:a cid:a\n${image}`)
    .htmlWith(() => `url${++calls}`).head(Infinity);
  assertEquals(html, "url1 url1");

  const { defects } = read(`${head}\n${"--bb\n".repeat(100_001)}--b--\n`);
  assertEquals(defects[0], "More than 100000 of its lines begin like a boundary.");
});
