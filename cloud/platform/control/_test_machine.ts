/** A simulated machine: the real agent and controller, over a host and a proxy that only keep books. */
import { assert } from "@std/assert";
import type { Assignment, ReplicaStatus, Route } from "../contract.ts";
import { Agent } from "./agent.ts";
import { nextTurn } from "./controller.ts";
import { Liveness } from "./liveness.ts";
import { batch, put, State } from "./state.ts";
import { Timers } from "./timers.ts";
import type { World } from "./_test_world.ts";

const NEVER = Infinity;
const LIFETIMES_MS: Record<string, number> = { "crashes when ready": 300, "crashes later": 5_000 };

/** A replica's program. `KIND` in its variables says whether it works, crashes, or never listens. */
interface Program {
  assignment?: Assignment;
  isRunning: boolean;
  isStopping: boolean;
  nextMs: number;
}

export class Machine {
  readonly programs = new Map<string, Program>();
  readonly statuses = new Map<string, ReplicaStatus>();
  /** The replicas that its proxy sends to, or still has requests at. */
  routed = new Set<string>();
  readonly lingering = new Map<string, number>();
  routes: readonly Route[] = [];
  state = new State();
  /** Whether its disk is full, so that no program gets ready. */
  isFull = false;
  downUntilMs = 0;
  pausedUntilMs = 0;
  cutUntilMs = 0;
  /** When it last was down, paused, cut off or without a quorum. */
  troubledMs = -NEVER;
  /** The leadership that it believes it has. */
  term = 0;
  #agent: Agent | undefined;
  #liveness!: Liveness;
  #timers = new Timers();
  #idle = new Map<string, () => void>();
  #isDirty = true;
  #stepped = -1;
  #planned = -1;
  #planMs = 0;
  #beatMs = 0;
  #busy = { agent: false, controller: false };

  constructor(readonly world: World, readonly name: string) {}

  get isConnected(): boolean {
    return Math.max(this.downUntilMs, this.pausedUntilMs, this.cutUntilMs) <= this.world.nowMs;
  }

  /** Ends the node's process, and with `withPrograms` the whole machine. */
  kill(forMs: number, withPrograms: boolean): void {
    this.downUntilMs = this.world.nowMs + forMs;
    this.#agent = undefined;
    this.term = 0;
    this.routed.clear();
    this.lingering.clear();
    if (withPrograms) { for (const id of this.programs.keys()) this.crash(id); }
  }

  crash(id: string): void {
    const program = this.programs.get(id)!;
    if (!program.isRunning) return;
    program.isRunning = false;
    if (program.isStopping || program.assignment!.isJob) {
      return this.#set(id, { state: "exited" }, NEVER);
    }
    const failures = this.statuses.get(id)!.failures + 1;
    this.#set(
      id,
      { state: "backoff", failures, reason: "crashed" },
      Math.min(20_000, 100 * 2 ** failures),
    );
  }

  #set(id: string, status: Partial<ReplicaStatus>, forMs: number): void {
    const listeners = [{ target: 8_080, local: "", port: 1 }];
    this.statuses.set(id, {
      state: "starting",
      failures: 0,
      listeners,
      ...this.statuses.get(id),
      ...status,
    });
    this.programs.get(id)!.nextMs = this.world.nowMs + forMs;
    this.#isDirty = true;
  }

  #launch(id: string): void {
    const program = this.programs.get(id)!;
    program.isRunning = true;
    this.#set(id, { state: "starting" }, this.world.random.below(1_500));
    this.world.checkLaunch(this, program.assignment!);
  }

  #advance(id: string, program: Program): void {
    const { state } = this.statuses.get(id)!,
      { settings: { env, command }, isJob } = program.assignment!;
    if (program.isStopping || isJob) {
      program.isRunning = false;
      this.#set(id, { state: "exited", exitCode: command?.[0] === "false" ? 1 : 0 }, NEVER);
    } else if (state === "backoff") this.#launch(id);
    else if (env.KIND === "crashes" || this.isFull || state === "ready") this.crash(id);
    else if (env.KIND === "hangs") program.nextMs = NEVER;
    else this.#set(id, { state: "ready" }, LIFETIMES_MS[env.KIND!] ?? NEVER);
  }

  #boot(): Agent {
    const { world, programs, statuses, name } = this;
    this.#liveness = new Liveness(name);
    this.#idle = new Map();
    this.#busy = { agent: false, controller: false };
    this.#isDirty = true;
    world.catchUp(this.state);
    return new Agent({
      name,
      host: {
        statuses,
        hasVolume: (name) => world.homes.get(name) === this.name,
        run: (assignment) => {
          if (programs.has(assignment.id)) return;
          programs.set(assignment.id, {
            assignment,
            isRunning: false,
            isStopping: false,
            nextMs: NEVER,
          });
          this.#launch(assignment.id);
        },
        stop: (id) => {
          const program = programs.get(id) ??
            { isRunning: false, isStopping: false, nextMs: NEVER };
          programs.set(id, program);
          if (program.isStopping) return;
          program.isStopping = true;
          if (!program.isRunning) return this.#set(id, { state: "exited" }, NEVER);
          world.checkStop(id);
          program.nextMs = world.nowMs + world.random.below(3_000);
        },
        forget: (id) => {
          assert(!programs.get(id)!.isRunning, `${id} was forgotten while it ran`);
          programs.delete(id);
          statuses.delete(id);
        },
      },
      mesh: {
        update: (routes) => {
          const routed = new Set(routes.flatMap(({ endpoints }) => endpoints.map(({ id }) => id)));
          for (const id of this.routed) {
            if (!routed.has(id)) this.lingering.set(id, world.nowMs + world.random.below(2_000));
          }
          [this.routed, this.routes] = [routed, routes];
        },
      },
      whenIdle: (id, done) => (this.#idle.set(id, done), () => this.#idle.delete(id)),
      unseal: ({ name }) => ({ name, value: new Uint8Array() }),
    });
  }

  tick(): void {
    const { world } = this, { nowMs } = world, isInTouch = this.isConnected && world.hasQuorum;
    if (!isInTouch) this.troubledMs = nowMs;
    if (Math.max(this.downUntilMs, this.pausedUntilMs) > nowMs) return;
    // A node that starts acts only on a state that a quorum has confirmed.
    if (!this.#agent && !isInTouch) return;
    const agent = this.#agent ??= this.#boot();
    for (const [id, program] of this.programs) {
      if (program.nextMs <= nowMs) this.#advance(id, program);
    }
    for (const [id, untilMs] of this.lingering) if (untilMs <= nowMs) this.lingering.delete(id);
    for (const [id, done] of this.#idle) {
      if (this.lingering.has(id) || this.routed.has(id)) continue;
      this.#idle.delete(id);
      done();
      this.#isDirty = true;
    }
    // The controller runs first: after a pause, it acts on what it knew before.
    if (this.term > 0 && !this.#busy.controller) this.#control();
    if (isInTouch && this.state.revision < world.state.revision && world.random.chance(0.8)) {
      world.catchUp(this.state);
      this.#liveness.observe(this.state, nowMs);
    }
    if (this.#isDirty || this.#stepped !== this.state.shapeRevision) this.#report(agent);
    if (isInTouch && nowMs >= this.#beatMs) {
      this.#beatMs = nowMs + 1_000;
      world.commit({
        guards: [],
        changes: [
          put("beats", this.name, world.beatOf(this)),
        ],
      });
    }
  }

  #report(agent: Agent): void {
    const { state } = this, busy = this.#busy;
    agent.route(state);
    if (busy.agent) return;
    this.#isDirty = false;
    this.#stepped = state.shapeRevision;
    const actions = batch(agent.step(state));
    if (actions.length === 0) return;
    busy.agent = true;
    this.world.send(this, actions, 0, () => [busy.agent, this.#isDirty] = [false, true]);
  }

  lead(term: number): void {
    this.term = term;
    this.#timers = new Timers();
    this.#planMs = 0;
  }

  #control(): void {
    const { state, world } = this, { nowMs } = world, busy = this.#busy, timers = this.#timers;
    if (this.#planned === state.shapeRevision && nowMs < this.#planMs) return;
    this.#liveness.observe(state, nowMs);
    timers.begin(nowMs);
    const isSilent = (node: string) => this.#liveness.leftMs(state, node, nowMs) <= 0;
    const actions = nextTurn(state, { timers, unique: () => world.unique(), isSilent });
    this.#planned = state.shapeRevision;
    this.#planMs = nowMs + Math.min(1_000, timers.nextMs);
    if (actions.length === 0) return;
    busy.controller = true;
    world.send(this, actions, this.term, () => [busy.controller, this.#planMs] = [false, 0]);
  }
}
