/** Random cuts, restarts and `kill -9` of a primary and its replica, each in a process of its own. */
import { assert, assertEquals } from "@std/assert";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { until } from "../../../_internal/testing/until.ts";
import { Wire } from "../_test_wire.ts";
import { assertInSync, call, field, type Node } from "./_test_nodes.ts";

const FAULTS = IS_SOAK ? 20 : 6;
const CLI = import.meta.resolve("../cache_cli.ts");

class ServerProcess implements AsyncDisposable {
  readonly port = freePort();
  readonly #folder = temporaryFolder();
  #child: Deno.ChildProcess | undefined;
  #ended: Promise<string> | undefined;

  async start(primary?: Node): Promise<void> {
    const { path } = this.#folder;
    const lines = [
      `port ${this.port}`,
      `dir ${path}`,
      "appendonly yes",
      "enable-debug-command yes",
    ];
    if (primary) lines.push(`replicaof 127.0.0.1 ${primary.port}`);
    Deno.writeTextFileSync(`${path}/redis.conf`, [...lines, "repl-backlog-size 16kb"].join("\n"));
    this.#child = new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", ...STD_FLAGS, CLI, "redis", `${path}/redis.conf`],
      stdout: "null",
      stderr: "piped",
    }).spawn();
    let output: string | undefined;
    this.#ended = new Response(this.#child.stderr).text().then((text) => output = text);
    await until("the server answers", () => {
      if (output !== undefined) throw new Error(`The server did not start: ${output}`);
      return call(this, "ping").catch(() => false);
    });
  }

  async stop(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    try {
      this.#child?.kill(signal);
    } catch {
      // It has failed to start.
    }
    await Promise.all([this.#child?.status, this.#ended]);
    this.#child = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("SIGKILL");
    this.#folder[Symbol.dispose]();
  }
}

async function surviveFaults(seed: number): Promise<void> {
  const random = randomIntegers(seed);
  await using first = new ServerProcess();
  await using second = new ServerProcess();
  let [primary, replica] = [first, second];
  await primary.start();
  await replica.start(primary);
  const counted: string[] = [];
  let next = 0;
  const write = async (node: Node, isOver: () => boolean): Promise<void> => {
    using wire = await Wire.to(node);
    while (!isOver()) {
      const id = String(next++);
      await wire.call(
        "eval",
        "redis.call('incr', 'n') redis.call('sadd', 'ids', ARGV[1])",
        "0",
        id,
      );
      await wire.call("set", `key:${next % 50}`, id.repeat(next % 400));
      if (await wire.call("wait", "1", "20") === 1) counted.push(id);
    }
  };
  const assertHolds = async (node: Node): Promise<void> => {
    const ids = new Set(await call(node, "smembers", "ids") as string[]);
    assertEquals(counted.filter((id) => !ids.has(id)), [], `seed ${seed}`);
    assertEquals(await call(node, "get", "n"), String(ids.size), `seed ${seed}`);
  };
  for (let i = 0; i < FAULTS; i++) {
    let isOver = false;
    // A writer ends when its server does.
    const writers = Promise.allSettled([1, 2, 3].map(() => write(primary, () => isOver)));
    const enough = counted.length + 1 + random(30);
    await until("writes are counted", () => counted.length >= enough);
    const fault = i < 6 ? i : random(9);
    const signal = fault % 2 === 0 ? "SIGKILL" : "SIGTERM";
    if (fault < 2) await primary.stop(signal);
    else if (fault < 4) await replica.stop(signal);
    else if (fault % 2 === 0) await call(primary, "client", "kill", "type", "replica");
    else await call(replica, "client", "kill", "type", "master");
    isOver = true;
    await writers;
    if (fault < 2) {
      await assertHolds(replica);
      if (random(2) === 0) await primary.start();
      else {
        [primary, replica] = [replica, primary];
        await call(primary, "replicaof", "no", "one");
        await replica.start(primary);
      }
    } else if (fault < 4) {
      // It comes back on its own first, so that only its files can have the writes.
      await replica.start();
      await assertHolds(replica);
      await call(replica, "replicaof", "127.0.0.1", String(primary.port));
    }
    await assertInSync(primary, replica);
    await assertHolds(replica);
  }
  assert(counted.length >= FAULTS);
  assertEquals(await field(replica, "unexpected_error_replies"), "0");
}

ifAllowed.test("a replica holds every write that WAIT counted, through faults (seeded)", async () => {
  for (const seed of drawSeeds(1)) await surviveFaults(seed);
});
