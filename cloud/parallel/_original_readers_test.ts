import { assertEquals } from "@std/assert";
import type { HostedContainer } from "../host/hosted_container.ts";
import { OriginalReaders } from "./_original_readers.ts";
import type { RunEvent, RunFolder } from "./preload/run_folder.ts";

const CACHE = { spec: { name: "cache" } } as HostedContainer;
const TLS_HANDSHAKE = Uint8Array.of(0x16, 3, 1, 0, 64, ...new Uint8Array(64));

Deno.test("a silent client over TLS counts as a reader, unless it has left before a test writes", () => {
  const events: RunEvent[] = [];
  const folder = { record: (event: RunEvent) => void events.push(event) } as RunFolder;
  const readers = new OriginalReaders(folder);

  {
    using migration = readers.follow(CACHE, () => "migrate.js");
    migration.take(TLS_HANDSHAKE);
  }
  using subscriber = readers.follow(CACHE, () => "subscriber.js");
  subscriber.take(TLS_HANDSHAKE);
  readers.noteWrite(CACHE, "1.0");

  assertEquals(events, [
    { type: "original", service: "cache", client: "subscriber.js", use: "hidden" },
  ]);
});
