// @ts-nocheck: tests need no type annotations
import { deepStrictEqual } from "node:assert";
import { assert } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { isPlainObject } from "../../_internal/records.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { CLIENTS, serveAll } from "./_test_clients.ts";
import { drawValue, Point, PROTOBUF_SCALARS, scramble, Tally } from "./_test_values.ts";
import { cborCodec, jsonCodec, messagePackCodec, protobufCodec, strictCodec } from "../mod.ts";
import { parseProto } from "../protobuf/mod.ts";

/** The number of values that a seed sends by each client, with each codec. */
const VALUES = IS_SOAK ? 100 : 5;
const REFUSED = Symbol("refused");

function refuse() {
  throw REFUSED;
}

/** Returns what the manual says that a value arrives as, or throws if the manual says that it is refused. */
function promised(value, rules) {
  const { isJson, isStrict, isMessagePack, isResult } = rules;
  const each = (item) => promised(item, rules);
  if (typeof value === "bigint" && isJson) refuse();
  if (typeof value === "number" && isJson) return Number.isFinite(value) ? value + 0 : refuse();
  if (typeof value !== "object" || value === null) return value;

  if (Array.isArray(value)) return value.map((item) => isJson ? each(item) ?? null : each(item));
  if (isPlainObject(value)) {
    const defined = Object.entries(value).filter(([, member]) => member !== undefined);
    return Object.fromEntries(defined.map(([key, member]) => [key, each(member)]));
  }
  if (value instanceof Point) return isStrict ? refuse() : each({ ...value });
  if (value instanceof Tally) return isStrict ? refuse() : value.toJSON();
  if (value instanceof Date && !Number.isNaN(value.getTime())) {
    return !isJson ? new Date(value) : isStrict ? refuse() : value.toISOString();
  }
  if (isJson) refuse();

  if (value instanceof Uint8Array) return value.slice();
  if (value instanceof ArrayBuffer) {
    if (isResult) return isStrict ? refuse() : new Uint8Array(value).slice();
    return isMessagePack && !isStrict ? value.slice(0) : refuse();
  }
  if (value instanceof Map) return new Map([...value].map((pair) => pair.map(each)));
  if (value instanceof Set) return new Set([...value].map(each));
  refuse();
}

const FIELDS = Object.keys(PROTOBUF_SCALARS)
  .map((type, index) => `repeated ${type} ${type}s = ${index + 1};`);
const { Values: ProtobufValues } = await parseProto(`
  syntax = "proto3";
  message All { ${FIELDS.join(" ")} }
  service Values { rpc Echo(All) returns (All); rpc Wait(All) returns (All); }
`);

function drawMessage(random) {
  const type = random.pick(Object.keys(PROTOBUF_SCALARS));
  const empty = Object.keys(PROTOBUF_SCALARS).map((name) => [`${name}s`, []]);
  return { ...Object.fromEntries(empty), [`${type}s`]: [PROTOBUF_SCALARS[type](random)] };
}

function promisedMessage(message) {
  const copy = structuredClone(message);
  for (const [field, [value]] of Object.entries(message)) {
    const bits = Number(/\d+/.exec(field));
    if (value === undefined || bits === 0) continue;
    const wrap = /^(uint|fixed)/.test(field) ? BigInt.asUintN : BigInt.asIntN;
    if (wrap(bits, BigInt(value)) !== BigInt(value)) refuse();
  }
  // The format's strings are UTF-8.
  return { ...copy, strings: copy.strings.map((text) => text.toWellFormed()) };
}

const CODECS = [
  ...[messagePackCodec, cborCodec, jsonCodec].flatMap((codec) =>
    [false, true].map((isStrict) => ({
      name: isStrict ? `strict ${codec.name}` : codec.name,
      codec: isStrict ? strictCodec(codec) : codec,
      draw: (random) => drawValue(random, 3),
      expect(value, isResult) {
        const [isJson, isMessagePack] = [codec === jsonCodec, codec === messagePackCodec];
        return promised(value, { isJson, isStrict, isMessagePack, isResult });
      },
    }))
  ),
  {
    name: "protobuf",
    codec: protobufCodec(ProtobufValues),
    draw: drawMessage,
    expect: promisedMessage,
  },
];

const waiting = async (_request, next) => {
  await undefined;
  return next();
};

/** The reasons for which a client reads the arguments after the call has returned. */
const SITUATIONS = {
  "at once": ({ plain }, value) => plain.call("Values.echo", [value]),
  "behind an interceptor": ({ intercepted }, value) => intercepted.call("Values.echo", [value]),
  "behind another call": ({ plain }, value) => {
    const first = plain.call("Values.wait", [{}]);
    return plain.call("Values.echo", [value]).finally(() => first);
  },
  "beside a promise": ({ plain }, value) => plain.call("Values.echo", [value, Promise.resolve(1)]),
};

async function checkValues(clientName, { name, codec, draw, expect }, firstSeed) {
  const connect = CLIENTS[clientName];
  const received = [];
  const Values = {
    echo(value) {
      received.push(value);
      return value;
    },
    wait: (value) => Promise.resolve(value),
  };
  const codecs = [codec];
  const limits = { callsPerConnection: 1 };
  await using served = await serveAll({ services: { Values }, codecs, limits });
  await using plain = await connect(served, { codecs });
  await using intercepted = await connect(served, { codecs, interceptors: [waiting] });
  // A method of Protocol Buffers takes one argument.
  const situations = Object.keys(SITUATIONS).slice(0, name === "protobuf" ? -1 : undefined);

  let arrivals = 0;
  for (let seed = firstSeed; seed < firstSeed + VALUES; seed++) {
    const random = new Random(seed);
    const situation = random.pick(situations);
    const value = draw(random);
    let [expected, returned] = [[], []];
    try {
      expected = [expect(value, false)];
      returned = [expect(value, true)];
    } catch (error) {
      if (error !== REFUSED) throw error;
    }

    const call = SITUATIONS[situation]({ plain, intercepted }, value);
    scramble(value);
    const { status, value: result, reason } = (await Promise.allSettled([call]))[0];

    try {
      deepStrictEqual(received.splice(0), expected);
      deepStrictEqual(status === "fulfilled" ? [result] : [], returned);
      if (status === "fulfilled") arrivals++;
      else assert(/^(Codec|Protobuf)Error$/.test(reason.name), String(reason));
    } catch (cause) {
      const place = `${clientName} with ${name}, value ${seed}, ${situation}`;
      throw new Error(`${place}: ${reason ?? ""}\n${cause.message}`);
    }
  }
  if (IS_SHORT_FORM || IS_SOAK) assert(arrivals > 0, "No value has arrived");
}

ifAllowed.test("each client and codec carries a value as it was at the call, or refuses it (seeded)", async () => {
  for (const seed of drawSeeds([0])) {
    for (const clientName of Object.keys(CLIENTS)) {
      for (const codec of CODECS) await checkValues(clientName, codec, 1 + seed * VALUES);
    }
  }
});
