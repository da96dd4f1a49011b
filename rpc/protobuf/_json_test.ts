import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { type MessageType, parseProto } from "./mod.ts";

Deno.test("`toJson()` leaves a Buffer in a bytes field intact", async () => {
  const { File } = await parseProto('syntax = "proto3"; message File { bytes data = 1; }');
  const data = Buffer.alloc(3, "abc");
  assertEquals((File as MessageType).toJson({ data }), { data: "YWJj" });
  assertEquals(data.toString(), "abc");
});
