/** A simulated cluster: an etcd with late and lost writes, an election, and the checks that must hold at every moment. */
import { assert, assertEquals } from "@std/assert";
import { Random } from "../../../_internal/random.ts";
import type { Assignment } from "../contract.ts";
import type { Deployment } from "../spec.ts";
import { Machine } from "./_test_machine.ts";
import { admit, checkCluster, propose } from "./admission.ts";
import {
  type Action,
  type Beat,
  type Change,
  NODE_LEVEL,
  put,
  State,
  STATE_FORMAT,
  type Transaction,
} from "./state.ts";

export const TICK_MS = 200;
export const MEGABYTE = 2 ** 20;
const LEASE_MS = 4_000;
const WRITE_TIMEOUT_MS = 3_000;

export class World {
  readonly random: Random;
  readonly state = new State();
  readonly machines: Machine[];
  /** Requests in flight at the first node, by application. */
  readonly requests: Record<string, number> = {};
  readonly events: string[] = [];
  /** The node that has each volume's folder. */
  readonly homes = new Map<string, string>();
  /** The cores that every replica uses. */
  cpus = 0;
  nowMs = 0;
  hasQuorum = true;
  launches = 0;
  /** The share of writes whose sender times out, and that arrive much later or never. */
  lateShare = 0;
  readonly #log: Change[][] = [];
  readonly #jobs = new Set<string>();
  #later: [atMs: number, run: () => void][] = [];
  #leader: { machine: Machine; term: number; untilMs: number } | undefined;
  #count = 0;

  constructor(seed: number, memories: readonly number[]) {
    this.random = new Random(seed);
    this.machines = memories.map((_, index) => new Machine(this, `node-${index + 1}`));
    const nodes = this.machines.map(({ name }, index) =>
      put("nodes", name, {
        name,
        driver: "process",
        level: NODE_LEVEL,
        host: name,
        addresses: { api: ":1", mesh: ":2", http: ":3", dns: ":4" },
        labels: { zone: index % 2 ? "b" : "a" },
        memoryBytes: memories[index]! * MEGABYTE,
        cpus: 4,
        isDraining: false,
        isLost: false,
      })
    );
    this.commit({
      guards: [],
      changes: [put("cluster", "", { format: STATE_FORMAT, nodeTimeoutMs: 10_000 }), ...nodes],
    });
  }

  unique(): string {
    return String(++this.#count);
  }

  beatOf(machine: Machine): Beat {
    const inFlight = machine === this.machines[0] ? { ...this.requests } : {};
    const cpus = this.cpus
      ? Object.fromEntries(this.running(machine).map(({ id }) => [id, this.cpus]))
      : {};
    return { inFlight, cpus, storageBytes: 0, isFull: machine.isFull, problems: [] };
  }

  catchUp(state: State): void {
    for (let revision = state.revision + 1; revision <= this.#log.length; revision++) {
      for (const change of this.#log[revision - 1]!) state.apply(change, revision);
    }
  }

  commit({ guards, changes }: Transaction): boolean {
    if (guards.some(([key, revision]) => this.state.revisionOf(key) !== revision)) return false;
    assertEquals(
      new Set(changes.map(({ key }) => key)).size,
      changes.length,
      "etcd refuses a key twice in a transaction",
    );
    for (const { key, value } of changes) {
      const event = value as { kind: string; subject: string; message: string };
      if (key.startsWith("events/") && event) {
        this.events.push(`${event.kind} ${event.subject}: ${event.message}`);
      }
    }
    this.#log.push(changes);
    this.catchUp(this.state);
    if (changes.some(({ key }) => key === "turn")) this.#checkBookings();
    return true;
  }

  /** Sends actions that were planned on a machine's state. Those of a controller carry its term. */
  send(
    machine: Machine,
    actions: readonly Action[],
    term: number,
    done: (isWritten: boolean) => void,
  ): void {
    const transaction = machine.state.transaction(actions, machine.name, this.nowMs);
    const arrive = () =>
      this.hasQuorum && (!term || term === this.#leader?.term) && this.commit(transaction);
    const end = (isWritten: boolean) => {
      if (term && term === machine.term && term !== this.#leader?.term) machine.term = 0;
      done(isWritten);
    };
    if (machine.isConnected && this.hasQuorum && !this.random.chance(this.lateShare)) {
      const isWritten = arrive();
      this.catchUp(machine.state);
      return end(isWritten);
    }
    if (this.random.chance(0.7)) this.#later.push([this.nowMs + this.random.below(8_000), arrive]);
    this.#later.push([this.nowMs + WRITE_TIMEOUT_MS, () => end(false)]);
  }

  /** Makes a request as the API does, on a state that may be old. Tells whether it was acknowledged. */
  request(decide: (state: State) => Action | undefined): boolean {
    const machine = this.random.pick(this.machines), { state } = machine;
    if (!machine.isConnected || !this.hasQuorum) return false;
    if (this.random.chance(0.8)) this.catchUp(state);
    const action = state.cluster.size > 0 && decide(state);
    if (!action) return false;
    return this.commit(
      state.transaction(
        [action, { changes: [put("cluster", "", state.cluster.get("")!)] }],
        "api",
        this.nowMs,
      ),
    );
  }

  admit(state: State, deployment: Deployment): Action | undefined {
    const app = state.apps.get(deployment.name);
    if (app?.rollout || app?.isRemoved) return;
    const artifact = { kind: "folder", digest: "sha256:0", sizeBytes: 1, name: "app" } as const;
    const request = {
      id: this.unique(),
      nowMs: this.nowMs,
      seal: ({ name }: { name: string }) => ({ name, sealed: "" }),
    };
    const proposal = propose(state, {
      artifact,
      command: ["app"],
      timeoutMs: 15_000,
      ...deployment,
    }, request);
    checkCluster(state, [proposal]);
    return admit(state, proposal);
  }

  /** Deploys on the true state. */
  deploy(deployment: Deployment): void {
    assert(
      this.commit(this.state.transaction([this.admit(this.state, deployment)!], "api", this.nowMs)),
    );
  }

  unseat(): void {
    this.#leader = undefined;
  }

  get leader(): Machine | undefined {
    return this.#leader?.machine;
  }

  tick(): void {
    const nowMs = this.nowMs += TICK_MS,
      connected = this.machines.filter(({ isConnected }) => isConnected);
    this.hasQuorum = connected.length > this.machines.length / 2;
    const leader = this.#leader;
    // etcd renews every lease when it has a leader again.
    if (
      leader &&
      (!this.hasQuorum || leader.machine.isConnected && leader.machine.term === leader.term)
    ) leader.untilMs = nowMs + LEASE_MS;
    if (
      leader && leader.machine.troubledMs === nowMs - TICK_MS && !this.hasQuorum &&
      this.random.chance(0.1)
    ) leader.machine.term = 0;
    if (this.hasQuorum && (!leader || leader.untilMs <= nowMs)) {
      const machine = this.random.pick(connected);
      this.#leader = { machine, term: ++this.#count, untilMs: nowMs + LEASE_MS };
      machine.lead(this.#leader.term);
    }
    if (this.#later.some(([atMs]) => atMs <= nowMs)) {
      const due = this.#later.filter(([atMs]) => atMs <= nowMs);
      this.#later = this.#later.filter(([atMs]) => atMs > nowMs);
      for (const [, run] of due) run();
    }
    for (const machine of this.machines) machine.tick();
  }

  run(durationMs: number): void {
    for (const endMs = this.nowMs + durationMs; this.nowMs < endMs;) this.tick();
  }

  running(machine: Machine): Assignment[] {
    return [...machine.programs.values()].filter(({ isRunning }) => isRunning).map((
      { assignment },
    ) => assignment!);
  }

  #checkBookings(): void {
    for (const { name, memoryBytes } of this.state.nodes.values()) {
      let booked = 0;
      for (const replica of this.state.replicas.values()) {
        if (replica.node === name) booked += replica.memoryBytes;
      }
      assert(booked <= memoryBytes, `${name} is overbooked`);
    }
  }

  /** Checks what really runs, whatever the state says, when a program has started. */
  checkLaunch(machine: Machine, { id, name, app, release, settings }: Assignment): void {
    this.launches++;
    const running = this.running(machine), node = this.state.nodes.get(machine.name)!;
    assert(
      running.reduce((sum, { settings }) => sum + settings.memoryBytes, 0) <= node.memoryBytes,
      `${node.name} runs too much`,
    );
    for (const { name } of settings.volumes) {
      assertEquals(this.homes.get(name) ?? node.name, node.name, `the volume ${name} has moved`);
      this.homes.set(name, node.name);
      const users = running.filter(({ settings }) =>
        settings.volumes.some((volume) => volume.name === name)
      );
      assertEquals(users.map(({ id }) => id), [id], `the volume ${name} is used twice`);
    }
    const job = name.endsWith("-before") && this.state.release(app, release)?.request;
    assert(
      !job || !this.#jobs.has(job),
      `the command before release ${release} of ${app} ran twice`,
    );
    if (job) this.#jobs.add(job);
  }

  /** Checks that no healthy proxy has requests at a replica that gets SIGTERM. */
  checkStop(id: string): void {
    for (const { name, routed, lingering, troubledMs } of this.machines) {
      if (troubledMs > this.nowMs - 30_000) continue;
      assert(
        !routed.has(id) && !lingering.has(id),
        `${id} was stopped while ${name} had requests at it`,
      );
    }
  }
}
