import { assertEquals } from "@std/assert";
import { describeEntries, describeReady, quoteBytes } from "./describe.ts";
import { bytes, change, entry, TestMember } from "./testdata/core_group.ts";

Deno.test("`quoteBytes()` escapes what is not text", () => {
  assertEquals(quoteBytes(bytes('é "a"\n')), String.raw`"é \"a\"\n"`);
  assertEquals(quoteBytes(Uint8Array.of(97, 34, 0, 255)), String.raw`"a\"\x00\xff"`);
});

Deno.test("`describeEntries()` spells out changes of membership, and formats other data", () => {
  const joining = { ...change([["ConfChangeAddLearnerNode", 26n]]), index: 3, term: 1 };
  assertEquals(
    describeEntries([entry(2, 1), joining], ({ length }) => `${length} bytes`).split("\n"),
    [
      "entry 2 of term 1, EntryNormal: 3 bytes",
      "entry 3 of term 1, EntryConfChangeV2: add learner 1a",
      "",
    ],
  );
});

Deno.test("`describeReady()` lists the work in its order", () => {
  const member = new TestMember(2n);
  member.step("MsgApp", 1n, { term: 2, index: 1, logTerm: 1, entries: [entry(2, 2)], commit: 2 });

  assertEquals(describeReady(member.core.ready()).split("\n"), [
    "become StateFollower, led by 1",
    "store term 2, vote nobody, commit 2",
    'store entry 2 of term 2, EntryNormal: "2/2"',
    "sync",
    "send MsgAppResp from 2 to 1, term 2, index 2",
    'apply entry 2 of term 2, EntryNormal: "2/2"',
  ]);
});
