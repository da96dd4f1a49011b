import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { decodeMessagePack, encodeMessagePack } from "../message_pack.ts";
import {
  cborCodec,
  CodecError,
  jsonCodec,
  messagePackCodec,
  RpcClient,
  RpcServer,
  RpcTarget,
  strictCodec,
} from "../mod.ts";

class Session extends RpcTarget {
  password = "x";
}

class Money {
  #cents = 5;
  get cents() {
    return this.#cents;
  }
}

class Point {
  x = 1;
}

const echo = (value: unknown) => value;
const COLLECTIONS = [new Map([["b", new Set([1])], ["1", new Set()]]), new Map(), { a: [] }];

for (const codec of [messagePackCodec, cborCodec, jsonCodec]) {
  Deno.test(`${codec.name} fails a call rather than lose or disclose the content of an object`, async () => {
    let value: unknown;
    const Values = {
      echo,
      get: () => ({ value }),
      *list() {
        yield value instanceof Promise ? [value] : value;
      },
    };
    await using server = new RpcServer({ services: { Values } });
    await using client = await RpcClient.connect(server, { codecs: [codec] });
    const values = client.service<typeof Values>("Values");
    const lossy = codec === jsonCodec ? [new Map([["a", 1]]), new Set([1]), new Uint8Array(1)] : [];
    const opaque = [Promise.resolve(1), new Blob(["a"]), /a/, new Error("a"), new Float32Array(1)];
    for (value of [new Session(), new Money(), ...opaque, ...lossy]) {
      const message = `an instance of ${(value as object).constructor.name}`;
      await assertRejects(() => values.get(), Error, message);
      await assertRejects(() => values.echo({ value }), Error, message);
      await assertRejects(() => Array.fromAsync(values.list()), Error, message);
    }
    assertEquals(await values.echo(new Point()), { x: 1 });
  });

  Deno.test(`strict ${codec.name} never sends an instance as its fields`, async () => {
    let value: unknown;
    const Values = { echo, get: () => [{ value }] };
    await using server = new RpcServer({ services: { Values }, codecs: [strictCodec(codec)] });
    await using client = await RpcClient.connect(server, { codecs: [strictCodec(codec)] });
    const values = client.service<typeof Values>("Values");
    const cycle: unknown[] = [];
    cycle.push(cycle);
    const lossy = [new Point(), new URL("http://localhost"), new Map([[1, new Point()]]), echo];
    for (value of [...lossy, cycle, ...codec === jsonCodec ? [new Date()] : []]) {
      await assertRejects(() => values.get(), Error, "with a strict codec");
      await assertRejects(() => values.echo({ value }), Error, "with a strict codec");
    }
    const exact = codec === jsonCodec ? [] : [COLLECTIONS, new Date(5), Uint8Array.of(1)];
    assertEquals(await values.echo({ a: [1, null], exact }), { a: [1, null], exact });
  });
}

Deno.test("json refuses the numbers that it would write as null", () => {
  const message = { service: "Values", method: "echo", kind: "response" } as const;
  for (const value of [NaN, [Infinity], { a: { b: -Infinity } }, [new Date(NaN)]]) {
    assertThrows(() => jsonCodec.encode(value, message), CodecError, "in JSON");
  }
});

Deno.test("json tells plain objects from instances, whatever their `constructor`", () => {
  const message = { service: "Values", method: "echo", kind: "response" } as const;
  const encode = (value: unknown) => new TextDecoder().decode(jsonCodec.encode(value, message));
  assertEquals(
    encode([{}, { constructor: "a" }, Object.create(null)]),
    '[{},{"constructor":"a"},{}]',
  );
  const withField = Object.assign(new Map([[1, 2]]), { label: "a" });
  for (const value of [withField, new Set([1]).values(), { toJSON: () => new Map() }]) {
    assertThrows(() => encode({ rows: [{ value }] }), CodecError, "Cannot write an instance");
  }
});

for (const codec of [messagePackCodec, cborCodec]) {
  Deno.test(`${codec.name} keeps a Map and a Set`, async () => {
    const services = { Values: { echo } };
    await using server = new RpcServer({ services });
    await using client = await RpcClient.connect(server, { codecs: [codec] });
    const large = new Set(Array.from({ length: 70_000 }, (_, index) => index));
    const back = await client.call("Values.echo", [COLLECTIONS]) as typeof COLLECTIONS;
    assertEquals(back, COLLECTIONS);
    assertEquals([...(back[0] as Map<string, unknown>).keys()], ["b", "1"]);
    assertEquals((await client.call("Values.echo", [large]) as Set<number>).size, large.size);
  });
}

Deno.test("`encodeMessagePack()` writes large whole numbers as integers, and a call keeps them numbers", async () => {
  assertEquals(encodeMessagePack(1_700_000_000_000).toHex(), "cf0000018bcfe56800");
  assertEquals(encodeMessagePack(-(2 ** 31) - 1).toHex(), "d3ffffffff7fffffff");
  const numbers = [2 ** 32, 2 ** 53 - 1, 1 - 2 ** 53, -(2 ** 32), 2 ** 53, -0];
  assertEquals(decodeMessagePack(encodeMessagePack(numbers)), numbers);
  await using server = new RpcServer({ services: { Values: { echo } } });
  await using client = await RpcClient.connect(server);
  assertEquals(await client.call("Values.echo", [[...numbers, 5n]]), [...numbers, 5n]);
});

for (const codec of [messagePackCodec, cborCodec, jsonCodec]) {
  Deno.test(`${codec.name} sends a result's data without its own methods`, async () => {
    class Account {
      id = 7;
      save = () => {};
    }
    class Counter {
      #count = 1;
      read = () => this.#count;
    }
    const user = {
      name: "Ada",
      hash: "secret",
      toJSON() {
        const { hash: _, ...rest } = this;
        return rest;
      },
    };
    const result = { note: { id: 1, save() {} }, account: new Account(), user };
    const Values = {
      echo,
      get: () => result,
      *list() {
        yield result;
      },
      counter: () => new Counter(),
      later: () => ({ value: { then() {} } }),
    };
    await using server = new RpcServer({ services: { Values }, log() {} });
    await using client = await RpcClient.connect(server, { codecs: [codec] });
    const values = client.service<typeof Values>("Values");

    const data = { note: { id: 1 }, account: { id: 7 }, user: { name: "Ada" } };
    assertEquals<unknown>(await values.get(), data);
    assertEquals<unknown>(await Array.fromAsync(values.list()), [data]);
    await assertRejects(() => values.counter(), Error, "an instance of Counter");
    if (codec === jsonCodec) return;

    await assertRejects(() => values.later(), Error, "Cannot write a function");
    await assertRejects(() => values.echo({ onDone() {} }), Error, "Cannot write a function");
  });
}
