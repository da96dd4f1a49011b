/**
 * MessagePack and CBOR against msgpackr, @msgpack/msgpack and cbor-x, each with its defaults for plain values. The peers' small results
 * share a buffer, so ours may too.
 */
import { decode as msgpackDecode, encode as msgpackEncode } from "npm:@msgpack/msgpack@3.1.3";
import { decode as cborxDecode, encode as cborxEncode } from "npm:cbor-x@1.6.9";
import { pack, unpack } from "npm:msgpackr@2.1.3";
import { decodeCbor, encodeCbor } from "../../rpc/cbor.ts";
import { decodeMessagePack, encodeMessagePack } from "../../rpc/message_pack.ts";
import { bench, takeTurns } from "./_turns.ts";

const VALUES: Record<string, unknown> = {
  "a call's arguments": [{ a: 7, b: 8 }],
  "a record": {
    id: 123_456,
    name: "Ada Lovelace",
    email: "ada@example.com",
    score: 98.25,
    active: true,
    tags: ["math", "poetry"],
    address: { street: "12 St James's Square", city: "London", zip: "SW1Y 4JH" },
  },
  "100 rows": Array.from({ length: 100 }, (_, i) => ({
    id: i,
    title: `Article number ${i}`,
    price: i * 1.25,
    stock: i * 1_000,
    visible: i % 2 === 0,
  })),
};

const SHARED = { shared: true };

type Codec = [
  name: string,
  encode: (value: unknown) => Uint8Array,
  decode: (bytes: Uint8Array) => unknown,
];
const FORMATS: Record<string, Codec[]> = {
  MessagePack: [
    [
      "groundwork",
      (value) => encodeMessagePack(value, SHARED),
      (bytes) => decodeMessagePack(bytes),
    ],
    ["msgpackr", pack, unpack],
    ["@msgpack/msgpack", msgpackEncode, msgpackDecode],
  ],
  CBOR: [["groundwork", (value) => encodeCbor(value, SHARED), decodeCbor], [
    "cbor-x",
    cborxEncode,
    cborxDecode,
  ]],
};

for (const [format, codecs] of Object.entries(FORMATS)) {
  for (const [name, value] of Object.entries(VALUES)) {
    for (const [codec, encode, decode] of codecs) {
      const bytes = new Uint8Array(encode(value));
      const baseline = codec === "groundwork";
      bench({
        name: codec,
        group: `${format}: write ${name}`,
        baseline,
        fn: () => void encode(value),
      });
      bench({
        name: codec,
        group: `${format}: read ${name}`,
        baseline,
        fn: () => void decode(bytes),
      });
    }
  }
}

await takeTurns({ rounds: 400, sliceMs: 0.5 });
