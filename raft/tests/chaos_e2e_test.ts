/**
 * Three processes of `raft serve` are killed, stopped and cut off, under gRPC clients: what they saw
 * must be linearizable, and what was acknowledged must be there in the end.
 */
import { assert, assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import { RaftError } from "../errors.ts";
import { pause, RAFT_COMMAND, spawn } from "../testdata/processes.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { type Command, registerModel } from "../simulation/register_machine.ts";
import { checkLinearizability, type Operation } from "../simulation/linearizability.ts";

/** In twelve rounds, each fault hits both a leader and a follower. */
const ROUNDS = IS_SOAK ? 12 : 3;
/** Six are one client of each kind for each member. */
const CLIENTS = IS_SOAK ? 20 : 6;
const KEYS = 5;

/** A connection between two members that can be cut: it falls silent, and is reset when the cut ends. */
class Link {
  readonly port: number;
  readonly #listener: Deno.Listener;
  readonly #target: number;
  readonly #connections = new Set<Deno.Conn>();
  isCut = false;

  constructor(target: number) {
    this.#target = target;
    this.#listener = Deno.listen({ port: 0, hostname: "127.0.0.1" });
    this.port = (this.#listener.addr as Deno.NetAddr).port;
    this.#serve();
  }

  async #serve(): Promise<void> {
    for await (const near of this.#listener) {
      this.#connections.add(near);
      this.#connect(near);
    }
  }

  async #connect(near: Deno.Conn): Promise<void> {
    try {
      const far = await Deno.connect({ port: this.#target, hostname: "127.0.0.1" });
      this.#connections.add(far);
      for (const end of [near, far]) (end as Deno.TcpConn).setNoDelay(true);
      const copy = async (from: Deno.Conn, to: Deno.Conn) => {
        const buffer = new Uint8Array(65536);
        for (let n = await from.read(buffer); n !== null; n = await from.read(buffer)) {
          for (let done = 0; done < n && !this.isCut;) {
            done += await to.write(buffer.subarray(done, n));
          }
        }
      };
      await Promise.race([copy(near, far), copy(far, near)]).catch(() => {});
      this.#drop(far);
    } catch {
      // nobody listens there
    }
    this.#drop(near);
  }

  #drop(connection: Deno.Conn): void {
    if (this.#connections.delete(connection)) connection.close();
  }

  reset(): void {
    this.isCut = false;
    for (const connection of this.#connections) this.#drop(connection);
  }

  close(): void {
    this.#listener.close();
    this.reset();
  }
}

class Member {
  readonly port = freePort();
  readonly endpoint = `127.0.0.1:${this.port}`;
  readonly dataDir = Deno.makeTempDirSync();
  links: Link[] = [];
  process: Deno.ChildProcess | undefined;
  client!: EtcdClient;

  async start(members: Member[]): Promise<void> {
    const cluster = members.map((other, i) =>
      other === this ? this.endpoint : `127.0.0.1:${this.links[i]!.port}`
    );
    const id = String(members.indexOf(this) + 1);
    this.process = spawn([
      ...RAFT_COMMAND,
      "serve",
      "--id",
      id,
      "--cluster",
      cluster.join(),
      "--data",
      this.dataDir,
      // So few that a member which was away often needs a snapshot.
      "--snapshot-count=50",
    ]);
    this.client = await EtcdClient.connect(this.endpoint, { timeoutMs: 120_000 });
  }

  async kill(): Promise<void> {
    this.process?.kill("SIGKILL");
    await this.process?.status;
    this.process = undefined;
    await this.client?.close();
  }

  async leads(): Promise<boolean> {
    await this.client.get("caught up");
    const { header, leader } = await this.client.call("Maintenance", "status", {}, {}, true);
    return leader === header.memberId;
  }
}

class Chaos {
  readonly members: Member[];
  readonly history: Operation<Command, string>[] = [];
  /** Each acknowledged write with its revision. */
  readonly acknowledged: string[] = [];
  /** Milliseconds from the loss of a leader to the acknowledgement of a write that began after it. */
  readonly failovers: number[] = [];
  readonly #lastSeen = new Map<string, string>();
  readonly #seed: number;
  round = 0;

  constructor(members: Member[], seed: number) {
    this.members = members;
    this.#seed = seed;
  }

  async #execute(client: EtcdClient, input: Command): Promise<string> {
    if (input.kind === "get") return (await client.get(input.key))?.text() ?? "";
    const { key, value } = input;
    const { succeeded, revision } = input.kind === "put"
      ? { succeeded: true, revision: await client.put(key, value) }
      : await client.transaction({
        if: [{ key, target: "value", is: "=", to: input.expected }],
        then: [{ type: "put", key, value }],
      });
    if (!succeeded) return "no";
    this.acknowledged.push(`${revision} ${key} ${value}`);
    this.#lastSeen.set(key, value);
    return "ok";
  }

  async #operate(number: number, client: EtcdClient, input: Command): Promise<void> {
    const begun = { client: number, input, call: performance.now() };
    try {
      const output = await this.#execute(client, input);
      this.history.push({ ...begun, output, return: performance.now() });
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      // Any other code promises that there was no effect, and the checker holds it to that.
      if (error.code === "outcome_unknown") {
        this.history.push({ ...begun, output: undefined, return: Infinity });
      }
    }
  }

  async runClient(number: number): Promise<void> {
    // Half of the clients stay with one member, so that a deposed leader is asked too.
    const endpoints = (number % 2 === 0 ? [0] : [0, 1, 2]).map((i) =>
      this.members[(number + i) % 3]!.endpoint
    );
    await using client = await eventually(() => EtcdClient.connect(endpoints, { timeoutMs: 3000 }));
    const random = new Random(this.#seed * CLIENTS + number);
    for (let i = 0; this.round < ROUNDS; i++) {
      // Keys of its own for each round, so that the checker need not remember the whole run.
      const key = `${this.round}/${random.below(KEYS)}`;
      const kind = random.pick(["get", "put", "cas"] as const);
      const expected = this.#lastSeen.get(key) ?? "none";
      await this.#operate(
        number,
        client,
        { kind, key, expected, value: `${number}.${i}` } as Command,
      );
      await pause(random.below(100));
    }
  }

  /** Does one thing to a member, and returns what ends it. */
  async #disturb(hit: Member): Promise<() => unknown> {
    if (this.round % 3 === 0) {
      await hit.kill();
      return () => hit.start(this.members);
    }
    if (this.round % 3 === 1) {
      hit.process!.kill("SIGSTOP");
      return () => hit.process!.kill("SIGCONT");
    }
    const links = [
      ...hit.links,
      ...this.members.map(({ links }) => links[this.members.indexOf(hit)]!),
    ];
    for (const link of links) link.isCut = true;
    return () => links.forEach((link) => link.reset());
  }

  async runRound(): Promise<void> {
    await pause(200);
    const leader = await eventually(async () =>
      this.members[(await Promise.all(this.members.map((member) => member.leads()))).indexOf(true)]
    );
    const [follower, survivor] = this.members.filter((member) => member !== leader);
    const hit = this.round % 4 === 3 ? follower! : leader;
    const start = performance.now();
    const end = await this.#disturb(hit);
    await eventually(() => survivor!.client.put("probe", ""));
    if (hit === leader) this.failovers.push(performance.now() - start);
    await pause(100);
    await end();
  }

  /** Every write that a member has, in order. */
  async writesOf({ client }: Member, lastRevision: bigint): Promise<string[]> {
    const writes = [];
    for await (const { kv } of client.watch({ prefix: "" }, { revision: 1n })) {
      writes.push(`${kv.modRevision} ${kv.name} ${kv.text()}`);
      if (kv.modRevision === lastRevision) break;
    }
    return writes;
  }
}

async function survive(chaos: Chaos): Promise<void> {
  const { members, history, acknowledged, failovers } = chaos;
  for (const member of members) member.links = members.map((other) => new Link(other.port));
  try {
    await Promise.all(members.map((member) => member.start(members)));
    const clients = Promise.allSettled(
      Array.from({ length: CLIENTS }, (_, i) => chaos.runClient(i)),
    );
    for (; chaos.round < ROUNDS; chaos.round++) await chaos.runRound();
    assertEquals((await clients).filter(({ status }) => status === "rejected"), []);
    const last = await eventually(() => members[0]!.client.put("probe", ""));
    const [first, ...others] = await Promise.all(members.map((one) => chaos.writesOf(one, last)));
    assertEquals(others, [first, first]);
    assertEquals(new Set(acknowledged).difference(new Set(first)), new Set());
  } finally {
    chaos.round = ROUNDS;
    for (const member of members) {
      await member.kill();
      for (const link of member.links) link.close();
      await Deno.remove(member.dataDir, { recursive: true });
    }
  }
  assertEquals(checkLinearizability(registerModel, history).result, "linearizable");
  assert(acknowledged.length > ROUNDS, `only ${acknowledged.length} writes`);
  if (!IS_SOAK) return;
  const sorted = failovers.sort((a, b) => a - b).map(Math.round);
  console.log(`${history.length} operations, ${acknowledged.length} acknowledged writes`);
  console.log(
    `${sorted.length} failovers: median ${sorted[sorted.length >> 1]} ms, longest ${
      sorted.at(-1)
    } ms`,
  );
}

const CAN_STOP = Deno.build.os !== "windows";

ifAllowed.test(
  "three processes keep their promises through kills, stops and cuts (seeded)",
  { ignore: !CAN_STOP },
  async () => {
    for (const seed of drawSeeds(1)) {
      await survive(new Chaos([0, 1, 2].map(() => new Member()), seed));
    }
  },
);
