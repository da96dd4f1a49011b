/** Power cuts at chosen moments of membership changes, with the real log on a simulated disk. */
import { assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { Replica } from "../replica/replica.ts";
import { SimulatedDisk } from "../simulation/disk.ts";
import { change } from "../testdata/core_group.ts";
import { encode, Journal } from "../testdata/group.ts";
import { type Entry, type MemberId, type Message, NO_BYTES } from "../types.ts";

const WAL = `data/member/wal/${"0".repeat(16)}-${"0".repeat(16)}.wal`;

interface Machine {
  disk: SimulatedDisk;
  replica?: Replica<number> | undefined;
  journal?: Journal;
}

/** Members that act only when the test lets them. The seed decides what a power cut loses. */
class Script {
  readonly machines = new Map<MemberId, Machine>();
  isLost: (message: Message) => boolean = () => false;
  readonly #random: Random;
  readonly #founders: MemberId[];
  readonly #tasks: (() => void)[] = [];

  constructor(seed: number, founders: MemberId[]) {
    this.#random = new Random(seed);
    this.#founders = founders;
    for (const id of founders) this.start(id);
    this.at(1n).core.campaign();
    this.tick([1n], 1);
  }

  at(id: MemberId): Replica<number> {
    return this.machines.get(id)!.replica!;
  }

  start(id: MemberId): void {
    const disk = this.machines.get(id)?.disk ??
      new SimulatedDisk(this.#random, (_delayMs, run) => this.#tasks.push(run));
    const machine: Machine = { disk, journal: new Journal() };
    this.machines.set(id, machine);

    const founders = this.#founders.includes(id) ? this.#founders : [];
    Replica.open({
      core: { id, random: () => Number(id) },
      members: founders.map((id) => ({ id, context: NO_BYTES })),
      store: {
        disk,
        directory: "data",
        metadata: { memberId: id, clusterId: 1n },
        segmentBytes: 2 ** 16,
      },
      stateMachine: machine.journal!,
      snapshotEntries: 1000,
      catchUpEntries: 1000,
      send: (message) => {
        if (this.isLost(message)) return;
        this.#tasks.push(() => this.machines.get(message.to)?.replica?.step(message));
      },
      failed: (error) => {
        throw error;
      },
    }, (error, replica) => {
      assertEquals(error, undefined);
      machine.replica = replica;
    });
    this.settle();
  }

  cutPower(id: MemberId): void {
    this.at(id).stop();
    this.machines.get(id)!.disk.crash(true);
  }

  /** Leaves a stopped member's log as a power cut in the middle of its last record does. */
  tearLastRecord(id: MemberId): void {
    const { disk } = this.machines.get(id)!;
    const file = disk.open(WAL);
    file.truncate(disk.read(WAL).findLastIndex(Boolean));
    file.sync(() => {});
    this.settle();
  }

  partition(side: MemberId[]): void {
    this.isLost = ({ from, to }) => side.includes(from) !== side.includes(to);
  }

  /** Returns whether the entry was acknowledged without a tick. */
  propose(id: MemberId, entry: Pick<Entry, "type" | "data">): boolean {
    const replica = this.at(id);
    let isAcknowledged = false;
    replica.propose(entry, (_error, position) => {
      replica.await(position!, (error) => isAcknowledged = error === undefined);
    });
    replica.flush();
    this.settle();
    return isAcknowledged;
  }

  tick(ids: MemberId[], count: number): void {
    for (let i = 0; i < count; i++) {
      for (const id of ids) this.at(id).tick();
      this.settle();
    }
  }

  settle(): void {
    while (this.#tasks.length > 0) this.#tasks.shift()!();
  }
}

Deno.test("two power cuts during two changes of membership lose no acknowledged write", () => {
  for (let seed = 0; seed < 6; seed++) {
    const script = new Script(seed, [1n, 2n, 3n]);
    script.start(4n);
    script.start(5n);

    // Member 3 is cut off. Member 2 hears that the first change is committed only with the second.
    script.isLost = ({ type, from, to, entries }) =>
      from === 3n || to === 3n || to === 2n && type === "MsgApp" && entries.length === 0;
    assertEquals(script.propose(1n, change([["ConfChangeAddNode", 4n]])), true);
    script.machines.get(2n)!.disk.onSync = () => script.at(2n).stop();
    assertEquals(script.propose(1n, change([["ConfChangeAddNode", 5n]])), false);
    script.tearLastRecord(2n);

    // It comes back with the entry and without the commit index, acknowledges, and loses power again.
    script.partition([3n]);
    script.start(2n);
    assertEquals([script.at(2n).core.lastIndex, script.at(2n).core.committed], [6, 4]);
    script.tick([1n], 3);
    assertEquals(script.at(1n).status().confState.voters, [1n, 2n, 3n, 4n, 5n]);
    script.cutPower(2n);

    script.partition([2n, 3n]);
    script.start(2n);
    assertEquals(script.propose(1n, { type: "EntryNormal", data: encode("paid") }), true);
    script.tick([2n, 3n], 50);

    script.partition([]);
    script.tick([...script.machines.keys()], 50);
    for (const [id, { journal }] of script.machines) {
      assertEquals(journal!.lines, ["paid"], `seed ${seed}, member ${id}`);
    }
  }
});

Deno.test("a power cut does not bring back a voter that was removed and switched off", () => {
  for (let seed = 0; seed < 6; seed++) {
    const script = new Script(seed, [1n, 2n]);
    assertEquals(script.propose(1n, change([["ConfChangeRemoveNode", 2n]])), true);
    script.at(2n).stop();

    script.cutPower(1n);
    script.start(1n);
    script.tick([1n], 50);
    assertEquals(script.at(1n).core.state, "StateLeader", `seed ${seed}`);
  }
});
