/** A primary's side of replication, byte by byte, with replicas that only take notes. */
import { assertEquals } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { Client } from "../_client.ts";
import { Config } from "../_config.ts";
import { Engine } from "../_engine.ts";
import type { EngineHost } from "../_host.ts";
import { registerCommands } from "../commands/register.ts";
import { toBytes, toByteString } from "../data/values.ts";
import type { ImageTarget } from "../persistence/image.ts";

const SET = "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n";

function primary() {
  const engine = new Engine(new Config());
  registerCommands(engine);
  const warnings: string[] = [];
  engine.onLog = ({ level, message }) => void (level === "warning" && warnings.push(message));
  const connect = () => {
    let received = "";
    const client: Client = new Client(engine, {
      peer: "[::1]:9",
      local: "",
      write: (bytes) => void (received += toByteString(bytes)),
      pendingBytes: () => 0,
      close(): void {
        received += "(closed)";
        client.closing = true;
      },
    });
    return {
      send(...lines: string[]): void {
        for (const line of lines) engine.dispatcher.execute(client, line.split(" "));
        engine.finish();
      },
      take(): string {
        const text = received.replace(/[\da-f]{40}/g, "ID");
        received = "";
        return text;
      },
    };
  };
  const writer = connect();
  const snapshot = { isWhole: true };
  const image = async (target: ImageTarget): Promise<boolean> => {
    target.onStart?.();
    await target.write(toBytes("RDB"));
    writer.send("SET a 1");
    return snapshot.isWhole;
  };
  engine.host = { image, resume: () => {} } as unknown as EngineHost;
  return { engine, followers: engine.followers, connect, writer, snapshot, warnings };
}

Deno.test("each kind of replica gets the snapshot in its form, and then what was written meanwhile", async () => {
  const { engine, followers, connect } = primary();
  const [old, sized, marked, backup] = [connect(), connect(), connect(), connect()];
  old.send("SYNC");
  sized.send("REPLCONF listening-port 7 ip-address host capa psync2", "PSYNC other 5");
  marked.send("REPLCONF capa eof", "PSYNC ? -1");
  backup.send("REPLCONF rdb-only 1", "SYNC");
  await followers.sending;
  assertEquals([old, sized, marked, backup].map(({ take }) => take()), [
    `$3\r\nRDB${SET}`,
    `+OK\r\n+FULLRESYNC ID 0\r\n$3\r\nRDB${SET}`,
    "+OK\r\n+FULLRESYNC ID 0\r\n$EOF:ID\r\nRDBID",
    "+OK\r\n$3\r\nRDB(closed)",
  ]);
  marked.send("REPLCONF ACK 20 FACK 10", "REPLCONF ACK 5");
  assertEquals(marked.take(), SET, "after a mark, the stream waits for an acknowledgement");
  assertEquals(
    followers.list().slice(1, 3).map((
      each,
    ) => [each.ip, each.port, each.offset, each.durableOffset]),
    [["host", 7, 0, -1], ["::1", 0, 20, 10]],
  );
  assertEquals([engine.stats.fullSyncs, engine.stats.refusedPartialSyncs], [4, 1]);
});

Deno.test("a replica is disconnected when its snapshot is cancelled, or its request has a reply", async () => {
  const { followers, connect, snapshot, warnings } = primary();
  const [talker, reader, late] = [connect(), connect(), connect()];
  for (const each of [talker, reader]) each.send("SYNC");
  await followers.sending;
  for (const each of [talker, reader]) each.take();
  talker.send("PING");
  assertEquals([talker.take(), warnings.splice(0).length], ["(closed)", 1]);
  reader.send("GET a");
  assertEquals([reader.take(), warnings.splice(0).length], ["(closed)", 2]);
  snapshot.isWhole = false;
  late.send("SYNC");
  await followers.sending;
  assertEquals([late.take(), warnings], ["(closed)", [
    "Disconnecting replica ::1:0: its snapshot was cancelled",
  ]]);
});

Deno.test("a silent replica stops counting as good and is disconnected, unless it never acknowledges", async () => {
  const { engine, followers, connect, writer } = primary();
  engine.config.set("min-replicas-max-lag", "5000");
  engine.config.set("repl-timeout", "5000");
  engine.config.set("repl-ping-replica-period", "0");
  const replicas = [connect(), connect(), connect()];
  replicas.forEach((each, at) => each.send(at === 0 ? "SYNC" : "PSYNC ? -1"));
  await followers.sending;
  for (const each of replicas) each.take();
  for (const follower of followers.list().slice(0, 2)) follower.heardMs -= 6_000_000;
  assertEquals(followers.countGood(), 1);
  const ping = "*1\r\n$4\r\nping\r\n";
  // The first check is due once the monotonic clock has passed a second.
  await until(() => {
    followers.tick(true);
    return followers.list()[1]!.client.closing;
  });
  writer.send();
  assertEquals(replicas.map(({ take }) => take()), [ping, "(closed)", ping]);
});
