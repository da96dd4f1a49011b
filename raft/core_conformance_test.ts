/**
 * The data-driven tests of etcd-io/raft, byte for byte: quorums, changes of membership, and whole
 * groups whose messages are delivered, dropped and processed by script.
 *
 * A directive is a command with arguments, lines of input, `----`, and the output up to an empty line
 * (or, where the output has some, between two doubled separators).
 */
import { assert, assertEquals } from "@std/assert";
import { SUITES } from "../_internal/testing/suites.ts";
import {
  changeOne,
  describeConfiguration,
  emptyMembership,
  enterJoint,
  leaveJoint,
  sortedIds,
} from "./_configuration.ts";
import { committedIndex, jointResult, voteResult } from "./_quorum.ts";
import { decodeConfChange, encodeConfChange, encodeConfChangeV1 } from "./conf_change.ts";
import { type CoreOptions, RaftCore } from "./core.ts";
import { describeEntries, describeMessage, describeReady } from "./describe.ts";
import { RaftError } from "./errors.ts";
import { MemoryStorage } from "./storage.ts";
import {
  type ConfChangeSingle,
  type ConfChangeTransition,
  type ConfState,
  createMessage,
  EMPTY_CONF_STATE,
  type Entry,
  type HardState,
  isLocalTarget,
  type MemberId,
  type Message,
  type Snapshot,
} from "./types.ts";

interface Directive {
  line: number;
  command: string;
  /** Arguments without a value have an empty list. */
  args: [name: string, values: string[]][];
  input: string;
  expected: string;
}

function parseScript(text: string): Directive[] {
  const lines = text.split("\n");
  const directives: Directive[] = [];
  for (let i = 0; i < lines.length; i++) {
    if (lines[i]!.trim() === "" || lines[i]!.startsWith("#")) continue;
    const line = i + 1;
    let head = lines[i]!;
    while (head.endsWith("\\")) head = head.slice(0, -1) + lines[++i];
    const input: string[] = [];
    while (lines[++i] !== "----") input.push(lines[i]!);
    const doubled = lines[i + 1] === "----";
    if (doubled) i++;
    const expected: string[] = [];
    const ends = () => doubled ? lines[i] === "----" && lines[i + 1] === "----" : lines[i] === "";
    for (i++; i < lines.length && !ends(); i++) expected.push(lines[i]!);
    if (doubled) i++;
    const words = [...head.matchAll(/([^\s=]+)(?:=(\([^)]*\)|\S*))?/g)];
    directives.push({
      line,
      command: words[0]![1]!,
      args: words.slice(1).map(([, name, value]) => [
        name!,
        value === undefined ? [] : value.replaceAll(/[()]/g, "").split(",").map((v) => v.trim()),
      ]),
      input: input.join("\n").trim(),
      expected: expected.map((one) => `${one}\n`).join(""),
    });
  }
  return directives;
}

/** Runs each file of a folder with a fresh interpreter, and checks that none of them is missing. */
function suite(
  folder: string,
  files: number,
  directives: number,
  start: () => (directive: Directive) => string,
): void {
  let names: string[];
  try {
    names = [...Deno.readDirSync(`${SUITES}/raft/${folder}`)].map((entry) => entry.name).sort();
  } catch {
    Deno.test({ name: `raft/${folder} (ignored: the suite is absent)`, ignore: true, fn() {} });
    return;
  }
  const scripts = names.map((name) =>
    parseScript(Deno.readTextFileSync(`${SUITES}/raft/${folder}/${name}`))
  );
  names.forEach((name, i) =>
    Deno.test(`raft/${folder}/${name}`, () => {
      const run = start();
      for (const directive of scripts[i]!) {
        const output = run(directive);
        assertEquals(
          output === "" || output.endsWith("\n") ? output : `${output}\n`,
          directive.expected,
          `line ${directive.line}: ${directive.command}`,
        );
      }
    })
  );
  Deno.test(`raft/${folder} has ${files} files with ${directives} directives`, () => {
    assertEquals([names.length, scripts.flat().length], [files, directives]);
  });
}

// Quorums

/** Draws how far each voter is, the furthest with the longest bar. */
function describeIndexes(voters: Set<MemberId>, acked: Map<MemberId, number>): string {
  if (voters.size === 0) return "<empty majority quorum>";
  const ids = sortedIds(voters);
  const byIndex = ids.toSorted((a, b) => (acked.get(a) ?? 0) - (acked.get(b) ?? 0));
  const bar = (id: MemberId) =>
    byIndex.findIndex((other) => (acked.get(other) ?? 0) === (acked.get(id) ?? 0));
  const lines = ids.map((id) => {
    const index = acked.get(id);
    const drawn = index === undefined
      ? `?${" ".repeat(ids.length)}`
      : `${"x".repeat(bar(id))}>${" ".repeat(ids.length - bar(id))}`;
    return `${drawn} ${String(index ?? 0).padStart(5)}    (id=${id.toString(16)})\n`;
  });
  return `${" ".repeat(ids.length)}    idx\n${lines.join("")}`;
}

suite("quorum/testdata", 4, 127, () => ({ command, args }) => {
  const values = (name: string) => args.find(([key]) => key === name)?.[1];
  const ids = (name: string) =>
    new Set((values(name) ?? []).filter((one) => one !== "zero" && one !== "").map(BigInt));
  const voters = ids("cfg");
  const outgoing = ids("cfgj");
  const everybody = voters.union(outgoing);
  const given = values(command === "vote" ? "votes" : "idx") ?? [];
  if (everybody.size !== given.length) {
    const numbers = given.map((one) => one === "_" ? 0 : one === "y" ? 2 : one === "n" ? 1 : one);
    return `error: mismatched input (explicit or _) for voters map[${
      sortedIds(everybody).map((id) => `${id}:{}`).join(" ")
    }]: [${numbers.join(" ")}]`;
  }
  const answers = new Map([...everybody].map((id, i) => [id, given[i]!]));
  for (const [id, answer] of answers) if (answer === "_") answers.delete(id);
  if (command === "vote") {
    const votes = new Map([...answers].map(([id, vote]) => [id, vote === "y"]));
    const [one, other] = [voteResult(voters, votes), voteResult(outgoing, votes)];
    assertEquals(jointResult(one, other), jointResult(other, one));
    return jointResult(one, other);
  }
  assertEquals(command, "committed");
  const acked = new Map([...answers].map(([id, index]) => [id, Number(index)]));
  const indexOf = (set: Set<MemberId>) =>
    committedIndex(Array.from(set, (id) => acked.get(id) ?? 0));
  const index = Math.min(indexOf(voters), indexOf(outgoing));
  return describeIndexes(everybody, acked) + (index === Infinity ? "∞" : index);
});

// Changes of membership

function parseChanges(text: string): ConfChangeSingle[] {
  const types: Record<string, ConfChangeSingle["type"]> = {
    v: "ConfChangeAddNode",
    l: "ConfChangeAddLearnerNode",
    r: "ConfChangeRemoveNode",
    u: "ConfChangeUpdateNode",
  };
  return text.split(" ").filter((word) => word !== "")
    .map((word) => ({ type: types[word[0]!]!, nodeId: BigInt(word.slice(1)) }));
}

function describeProgress(progress: ReadonlyMap<MemberId, { toString(): string }>): string {
  return sortedIds(progress.keys()).map((id) => `${id}: ${progress.get(id)}\n`).join("");
}

suite("confchange/testdata", 9, 58, () => {
  let membership = emptyMembership();
  let lastIndex = 0;
  return ({ command, args, input }) => {
    const defaults = {
      lastIndex: lastIndex++,
      maxInflightMessages: 10,
      maxInflightBytes: Infinity,
    };
    const changes = parseChanges(input);
    try {
      if (command === "simple") membership = changeOne(membership, changes, defaults);
      else if (command === "enter-joint") {
        membership = enterJoint(membership, changes, args[0]?.[1][0] === "true", defaults);
      } else {
        assertEquals([command, changes], ["leave-joint", []]);
        membership = leaveJoint(membership);
      }
    } catch (error) {
      assert(error instanceof RaftError && error.code === "invalid_change");
      return error.message;
    }
    return `${describeConfiguration(membership.configuration)}\n` +
      describeProgress(membership.progress);
  };
});

// Whole groups

const LEVELS = ["DEBUG", "INFO", "WARN", "ERROR", "FATAL", "NONE"];

/** Storage whose snapshot is always of what was applied last. */
class HistoryStorage extends MemoryStorage {
  history: Snapshot[] = [];
  override snapshot(): Snapshot | undefined {
    return this.history.at(-1);
  }
}

interface Member {
  core: RaftCore;
  storage: HistoryStorage;
  asynchronous: boolean;
  appendWork: Message[];
  applyWork: Message[];
}

class Group {
  members: Member[] = [];
  messages: Message[] = [];
  output = "";
  level = 0;

  write(text: string): void {
    if (LEVELS[this.level] !== "NONE") this.output += text;
  }

  log(level: string, text: string): void {
    if (this.level <= LEVELS.indexOf(level.toUpperCase())) {
      this.output += `${level.toUpperCase()} ${text}\n`;
    }
  }

  indented(run: () => void): void {
    const before = this.output;
    this.output = "";
    run();
    const lines = this.output === "" ? [] : this.output.replace(/\n$/, "").split("\n");
    this.output = before + lines.map((line) => `  ${line}\n`).join("");
  }

  run(directive: Directive): string {
    this.output = "";
    try {
      this.handle(directive);
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.output += error.message;
    }
    return this.output === "" ? "ok" : this.output;
  }

  handle({ command, args, input }: Directive): void {
    const named = new Map(args.filter(([, values]) => values.length > 0));
    const plain = args.filter(([, values]) => values.length === 0).map(([name]) => name);
    const numbers = plain.map(Number);
    const first = this.members[numbers[0]! - 1]!;
    const each = (what: string, run: (member: Member) => void) => {
      for (const number of numbers) {
        const member = this.members[number - 1]!;
        if (numbers.length === 1) run(member);
        else {
          this.write(`> ${number} ${what}\n`);
          this.indented(() => run(member));
        }
      }
    };
    switch (command) {
      case "add-nodes":
        return this.addMembers(numbers[0]!, named);
      case "campaign":
        return first.core.campaign();
      case "compact":
        first.storage.compact(numbers[1]!);
        return this.printLog(first);
      case "deliver-msgs": {
        const type = named.get("type")?.[0];
        let count = 0;
        for (const id of plain) count += this.deliver(BigInt(id), type, false);
        for (const id of named.get("drop") ?? []) count += this.deliver(BigInt(id), type, true);
        if (count === 0) this.write("no messages\n");
        return;
      }
      case "process-ready":
        return each("handling Ready", (member) => this.processReady(member));
      case "process-append-thread":
        return each("processing append thread", (member) => this.processAppendThread(member));
      case "process-apply-thread":
        return each("processing apply thread", (member) => this.processApplyThread(member));
      case "log-level":
        this.level = LEVELS.indexOf(plain[0]!.toUpperCase());
        return;
      case "raft-log":
        return this.printLog(first);
      case "raft-state":
        for (const { core } of this.members) {
          const { id, state, term, lead, confState } = core.status();
          const votes = [...confState.voters, ...confState.votersOutgoing].includes(id);
          this.write(
            `${id}: ${state} ${votes ? "(Voter)" : "(Non-Voter)"} Term:${term} Lead:${lead}\n`,
          );
        }
        return;
      case "set-randomized-election-timeout":
        first.core.electionTimeout = Number(named.get("timeout")![0]);
        return;
      case "stabilize": {
        const before = this.level;
        const level = named.get("log-level")?.[0];
        if (level !== undefined) this.level = LEVELS.indexOf(level.toUpperCase());
        this.stabilize(
          numbers.length === 0 ? this.members : numbers.map((one) => this.members[one - 1]!),
        );
        this.level = before;
        return;
      }
      case "status":
        return this.write(describeProgress(first.core.status().progress));
      case "tick-election":
        for (let i = 0; i < 3; i++) first.core.tick();
        return;
      case "tick-heartbeat":
        return first.core.tick();
      case "transfer-leadership":
        return this.members[Number(named.get("from")![0]) - 1]!.core
          .transferLeadership(BigInt(named.get("to")![0]!));
      case "forget-leader":
        return first.core.forgetLeader();
      case "send-snapshot": {
        const message = createMessage("MsgSnap", BigInt(plain[1]!));
        message.from = first.core.id;
        message.term = first.core.term;
        message.snapshot = first.storage.snapshot();
        this.messages.push(message);
        return this.write(describeMessage(message));
      }
      case "propose":
        return first.core.propose(new TextEncoder().encode(plain[1] ?? ""));
      case "propose-conf-change":
        return this.proposeChange(first, named, parseChanges(input));
      case "report-unreachable":
        return first.core.reportUnreachable(BigInt(plain[1]!));
    }
    throw new Error(`Unknown command ${command}`);
  }

  addMembers(count: number, named: Map<string, string[]>): void {
    const one = (name: string) => named.get(name)?.[0];
    const ids = (name: string) => (named.get(name) ?? []).map(BigInt);
    const confState: ConfState = {
      ...EMPTY_CONF_STATE,
      voters: ids("voters"),
      learners: ids("learners"),
    };
    const index = Number(one("index") ?? 0);
    const data = new TextEncoder().encode(one("content") ?? "");
    const snapshot: Snapshot = { index, term: index === 0 ? 0 : 1, confState, data };
    for (let i = 0; i < count; i++) {
      const storage = new HistoryStorage();
      if (index > 0) storage.applySnapshot(snapshot);
      storage.history.push(snapshot);
      const options: CoreOptions = {
        id: BigInt(this.members.length + 1),
        storage,
        random: () => 0,
        electionTicks: 3,
        heartbeatTicks: 1,
        applied: index,
        maxMessageBytes: Infinity,
        maxApplyingBytes: Number(one("max-committed-size-per-ready") ?? Infinity),
        maxUncommittedBytes: Infinity,
        maxInflightMessages: Number(one("inflight") ?? Infinity),
        asyncStorageWrites: one("async-storage-writes") === "true",
        preVote: one("prevote") === "true",
        checkQuorum: one("checkquorum") === "true",
        skipConfChangeValidation: one("disable-conf-change-validation") === "true",
        stepDownOnRemoval: one("step-down-on-removal") === "true",
        leaseReads: one("read-only") === "lease-based",
        log: (level, text) => this.log(level, text),
      };
      const core = new RaftCore(options);
      const asynchronous = options.asyncStorageWrites!;
      this.members.push({ core, storage, asynchronous, appendWork: [], applyWork: [] });
    }
  }

  proposeChange(member: Member, named: Map<string, string[]>, changes: ConfChangeSingle[]): void {
    if (named.get("v1")?.[0] === "true") {
      const data = encodeConfChangeV1(changes[0]!);
      return member.core.proposeEntries([{ type: "EntryConfChange", data }]);
    }
    const transitions: Record<string, ConfChangeTransition> = {
      auto: "ConfChangeTransitionAuto",
      implicit: "ConfChangeTransitionJointImplicit",
      explicit: "ConfChangeTransitionJointExplicit",
    };
    const transition = transitions[named.get("transition")?.[0] ?? "auto"]!;
    const data = encodeConfChange({ transition, changes, context: new Uint8Array() });
    member.core.proposeEntries([{ type: "EntryConfChangeV2", data }]);
  }

  printLog({ storage }: Member): void {
    const [from, to] = [storage.firstIndex(), storage.lastIndex()];
    if (to < from) this.write(`log is empty: first index=${from}, last index=${to}`);
    else this.write(describeEntries(storage.entries(from, to + 1, Infinity)!));
  }

  /** Takes out the messages to a member. What stays within a member can't get lost. */
  take(to: MemberId, type: string | undefined, drop: boolean): Message[] {
    const taken: Message[] = [];
    this.messages = this.messages.filter((m) => {
      const local = m.from === m.to || isLocalTarget(m.from);
      if (m.to !== to || drop && local || type !== undefined && m.type !== type) return true;
      taken.push(m);
      return false;
    });
    return taken;
  }

  deliver(to: MemberId, type: string | undefined, drop: boolean): number {
    const messages = this.take(to, type, drop);
    for (const message of messages) {
      this.write(`${drop ? "dropped: " : ""}${describeMessage(message)}\n`);
      if (drop) continue;
      try {
        this.members[Number(to) - 1]!.core.step(message);
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        this.write(`${error.message}\n`);
      }
    }
    return messages.length;
  }

  append(
    { storage }: Member,
    hardState: HardState | undefined,
    entries: readonly Entry[],
    snapshot: Snapshot | undefined,
  ): void {
    if (hardState !== undefined) storage.setHardState(hardState);
    if (snapshot !== undefined) {
      assertEquals(entries.length, 0);
      storage.applySnapshot(snapshot);
    } else storage.append(entries);
  }

  apply({ core, storage }: Member, entries: readonly Entry[]): void {
    for (const { type, index, term, data } of entries) {
      const last = storage.history.at(-1)!;
      const change = type === "EntryNormal" ? undefined : decodeConfChange({ type, data });
      storage.history.push({
        index,
        term,
        confState: change === undefined ? last.confState : core.applyConfChange(change),
        data: new Uint8Array([...last.data, ...change?.context ?? data]),
      });
    }
  }

  processReady(member: Member): void {
    const ready = member.core.ready();
    this.write(describeReady(ready));
    if (!member.asynchronous) {
      this.append(member, ready.hardState, ready.entries, ready.snapshot);
      this.apply(member, ready.committedEntries);
    }
    for (const message of ready.messages) {
      if (message.type === "MsgStorageAppend") member.appendWork.push(message);
      else if (message.type === "MsgStorageApply") member.applyWork.push(message);
      else this.messages.push(message);
    }
    if (!member.asynchronous) member.core.advance();
  }

  processAppendThread(member: Member): void {
    this.processThread(member.appendWork, "append", (m) => {
      const { term, vote, commit } = m;
      const hardState = term === 0 && vote === 0n && commit === 0
        ? undefined
        : { term, vote, commit };
      this.append(member, hardState, m.entries, m.snapshot);
    });
  }

  processApplyThread(member: Member): void {
    this.processThread(member.applyWork, "apply", (m) => this.apply(member, m.entries));
  }

  processThread(work: Message[], name: string, run: (message: Message) => void): void {
    const message = work.shift();
    if (message === undefined) return this.write(`no ${name} work to perform`);
    this.write(`Processing:\n${describeMessage({ ...message, responses: [] })}\n`);
    run(message);
    this.write("Responses:\n");
    for (const response of message.responses) this.write(`${describeMessage(response)}\n`);
    this.messages.push(...message.responses);
  }

  stabilize(members: Member[]): void {
    for (let done = false; !done;) {
      done = true;
      const act = (member: Member, what: string, run: () => void) => {
        this.write(`> ${member.core.id} ${what}\n`);
        run();
        done = false;
      };
      for (const member of members) {
        if (!member.core.hasReady) continue;
        act(member, "handling Ready", () => this.indented(() => this.processReady(member)));
      }
      for (const member of members) {
        const { id } = member.core;
        if (!this.messages.some(({ to }) => to === id)) continue;
        act(member, "receiving messages", () => {
          this.indented(() => this.deliver(id, undefined, false));
        });
      }
      for (const member of members) {
        if (member.appendWork.length === 0) continue;
        act(member, "processing append thread", () => {
          while (member.appendWork.length > 0) {
            this.indented(() => this.processAppendThread(member));
          }
        });
      }
      for (const member of members) {
        if (member.applyWork.length === 0) continue;
        act(member, "processing apply thread", () => {
          while (member.applyWork.length > 0) this.indented(() => this.processApplyThread(member));
        });
      }
    }
  }
}

suite("testdata", 28, 558, () => {
  const group = new Group();
  return (directive) => group.run(directive);
});
