import { assertEquals } from "@std/assert";
import { eventually } from "../../_internal/testing/until.ts";
import { Outbox } from "./outbox.ts";
import { createMessage, type Entry, type MessageType } from "../types.ts";

Deno.test("Outbox holds back a commit only while nobody waits for it", async () => {
  const sent: number[] = [];
  const outbox = new Outbox(({ commit }) => sent.push(commit));
  const send = (type: MessageType, commit: number, entries: Entry[] = []) => {
    outbox.send({ ...createMessage(type, 2n), commit, entries });
    return sent.splice(0);
  };
  assertEquals(send("MsgApp", 1), []);
  assertEquals(
    send("MsgApp", 2, [{ term: 1, index: 3, type: "EntryNormal", data: new Uint8Array() }]),
    [2],
  );
  assertEquals([send("MsgApp", 3), send("MsgReadIndexResp", 0)], [[], [3, 0]]);
  outbox.expedite(2n, 5);
  assertEquals([4, 5, 6].map((commit) => send("MsgApp", commit)), [[4], [5], []]);
  assertEquals(await eventually(() => sent[0]), 6);
});
