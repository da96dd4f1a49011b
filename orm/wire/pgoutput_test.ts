// The messages follow "Logical Replication Message Formats" in PostgreSQL's manual.
import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { bytesOf, MessageReader } from "./bytes.ts";
import { ChangeDecoder } from "./pgoutput.ts";
import type { Reader } from "./plain_readers.ts";
import { ProtocolError } from "./errors.ts";

const int = (value: number, sizeBytes: number) =>
  Buffer.from(value.toString(16).padStart(2 * sizeBytes, "0"), "hex").toString("latin1");
const text = (value: string) => `t${int(value.length, 4)}${value}`;
const tuple = (part: string, ...values: string[]) => part + int(values.length, 2) + values.join("");
const column = (isKey: number, name: string) =>
  `${int(isKey, 1)}${name}\0${int(25, 4)}${int(0, 4)}`;
const TABLE = int(7, 4);
const RELATION = `R${TABLE}public\0t\0d${int(2, 2)}${column(1, "id")}${column(0, "body")}`;
const BEGIN = `B${int(0, 8)}${int(1_000_000, 8)}${int(42, 4)}`;
const COMMIT = `C${int(0, 9)}${int(500, 8)}${int(0, 8)}`;

async function decoderAfter(...messages: string[]) {
  const reader = { text: (value: string) => value } as Reader;
  const decoder = new ChangeDecoder(100n, (types) => Promise.resolve(types.map(() => reader)));
  const decode = (message: string) => {
    const bytes = new Uint8Array(Buffer.from(message, "latin1"));
    return decoder.decode(new MessageReader(bytesOf(bytes), 0, bytes.length));
  };
  for (const message of messages) assertEquals(await decode(message), []);
  return { decoder, decode };
}

Deno.test("`ChangeDecoder` gives the old and the new row of each change", async () => {
  const { decode } = await decoderAfter(BEGIN, RELATION);
  const [one, two, body] = [text("1"), text("2"), text("b")];
  const cases = [
    ["insert", `I${TABLE}${tuple("N", one, "n")}`, { id: "1", body: null }, undefined],
    ["update", `U${TABLE}${tuple("K", one, "n")}${tuple("N", two, "u")}`, { id: "2" }, { id: "1" }],
    [
      "update",
      `U${TABLE}${tuple("O", one, body)}${tuple("N", two, "u")}`,
      { id: "2", body: "b" },
      { id: "1", body: "b" },
    ],
    ["delete", `D${TABLE}${tuple("K", one, "n")}`, undefined, { id: "1" }],
    ["truncate", `T${int(1, 4)}\0${TABLE}`, undefined, undefined],
  ] as const;
  const common = { schema: "public", table: "t", transactionId: 42 };
  const committedAt = new Date("2000-01-01T00:00:01Z");
  for (const [command, message, row, old] of cases) {
    assertEquals(await decode(message), [{ ...common, committedAt, command, row, old }]);
  }
});

Deno.test("`ChangeDecoder.position` moves only forward, and only between transactions", async () => {
  const { decoder, decode } = await decoderAfter(BEGIN);
  decoder.advance(900n);
  assertEquals(decoder.position, 100n);
  await decode(COMMIT);
  decoder.advance(400n);
  assertEquals(decoder.position, 500n);
  decoder.advance(600n);
  assertEquals(decoder.position, 600n);
});

Deno.test("`ChangeDecoder` refuses a change that is out of order or does not fit", async () => {
  const cases = [
    [[BEGIN], tuple("N", "n", "n"), "before its table"],
    [[RELATION], tuple("N", "n", "n"), "before its table"],
    [[BEGIN, RELATION], tuple("N", "n"), "other columns"],
    [[BEGIN, RELATION], tuple("N", "n", "x"), "unknown form"],
  ] as const;
  for (const [before, row, reason] of cases) {
    const { decode } = await decoderAfter(...before);
    await assertRejects(() => decode(`I${TABLE}${row}`), ProtocolError, reason);
  }
});
