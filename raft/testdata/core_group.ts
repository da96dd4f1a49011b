/** Cores in one process, whose messages a test delivers, drops or makes up. */
import { decodeConfChange, encodeConfChange } from "../conf_change.ts";
import { type CoreOptions, RaftCore } from "../core.ts";
import { RaftError } from "../errors.ts";
import { MemoryStorage } from "../storage.ts";
import {
  type ConfChangeTransition,
  type ConfChangeType,
  type ConfState,
  createMessage,
  EMPTY_CONF_STATE,
  type Entry,
  type MemberId,
  type Message,
  type MessageType,
  NO_BYTES,
  type ReadState,
} from "../types.ts";

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

export function entry(index: number, term: number): Entry {
  return { index, term, type: "EntryNormal", data: bytes(`${index}/${term}`) };
}

export function change(
  changes: [ConfChangeType, MemberId][],
  transition: ConfChangeTransition = "ConfChangeTransitionAuto",
): Pick<Entry, "type" | "data"> {
  const steps = changes.map(([type, nodeId]) => ({ type, nodeId }));
  const data = encodeConfChange({ transition, changes: steps, context: NO_BYTES });
  return { type: "EntryConfChangeV2", data };
}

export interface Setup extends Partial<CoreOptions> {
  /** Default: the voters 1, 2 and 3. */
  members?: Partial<ConfState>;
  /** The terms of the entries from 2 on. Entry 1 is a snapshot of term 1. */
  terms?: number[];
}

export class TestMember {
  readonly storage = new MemoryStorage();
  readonly applied: Entry[] = [];
  readonly reads: ReadState[] = [];
  core!: RaftCore;
  readonly #options: CoreOptions;

  constructor(id: MemberId, { members, terms = [], ...options }: Setup = {}) {
    const confState = { ...EMPTY_CONF_STATE, voters: [1n, 2n, 3n], ...members };
    this.storage.applySnapshot({ index: 1, term: 1, confState, data: NO_BYTES });
    this.storage.append(terms.map((term, i) => entry(i + 2, term)));
    this.storage.setHardState({ term: terms.at(-1) ?? 1, vote: 0n, commit: 1 });

    this.#options = { id, storage: this.storage, random: () => Number(id), ...options };
    this.restart();
  }

  /** The data of the applied entries that have any. */
  get texts(): string[] {
    return this.applied.filter(({ type, data }) => type === "EntryNormal" && data.length > 0)
      .map(({ data }) => new TextDecoder().decode(data));
  }

  /** The terms of the stored entries. */
  get terms(): number[] {
    const { storage } = this;
    return storage.entries(storage.firstIndex(), storage.lastIndex() + 1, Infinity)!
      .map(({ term }) => term);
  }

  restart(): void {
    this.applied.length = 0;
    this.core = new RaftCore(this.#options);
  }

  /** Does the core's work, and returns the messages to send. */
  work(): Message[] {
    const { core, storage } = this;
    const messages: Message[] = [];

    while (core.hasReady) {
      const ready = core.ready();
      if (ready.snapshot !== undefined) storage.applySnapshot(ready.snapshot);
      if (ready.hardState !== undefined) storage.setHardState(ready.hardState);
      storage.append(ready.entries);
      messages.push(...ready.messages);
      this.reads.push(...ready.readStates);

      for (const entry of ready.committedEntries) {
        this.applied.push(entry);
        if (entry.type !== "EntryNormal") core.applyConfChange(decodeConfChange(entry));
      }
      core.advance();
    }
    return messages;
  }

  step(type: MessageType, from: MemberId, fields: Partial<Message>): void {
    this.core.step({ ...createMessage(type, this.core.id), from, ...fields });
  }

  /** Gives it a message, and returns what it sends. */
  answer(type: MessageType, from: MemberId, fields: Partial<Message>): Message[] {
    this.step(type, from, fields);
    return this.work();
  }

  /** Takes a message as a node would, which drops what does not belong. */
  receive(message: Message): void {
    try {
      this.core.step(message);
    } catch (error) {
      if (!(error instanceof RaftError) || error.code === "invariant") throw error;
    }
  }

  /** Replaces the applied entries by a snapshot. */
  compact(): void {
    const { applied: index, confState } = this.core.status();
    if (index <= this.storage.snapshot()!.index) return;
    this.storage.setSnapshot({ index, term: this.core.termOf(index)!, confState, data: NO_BYTES });
    this.storage.compact(index);
  }
}

export class TestGroup {
  readonly members: TestMember[];
  /** Members whose messages are lost, in both directions. */
  readonly cutOff = new Set<MemberId>();
  /** Every message that was sent, lost ones too. */
  readonly sent: Message[] = [];

  constructor(setup: Setup = {}, count = 3) {
    this.members = Array.from({ length: count }, (_, i) => new TestMember(BigInt(i + 1), setup));
  }

  /** Returns a group that member 1 leads in term 2, with entry 2 committed. */
  static led(setup: Setup = {}, count = 3): TestGroup {
    const group = new TestGroup(setup, count);
    group.at(1).core.campaign();
    group.settle();
    group.sent.length = 0;
    return group;
  }

  at(id: number | MemberId): TestMember {
    return this.members[Number(id) - 1]!;
  }

  get leaders(): MemberId[] {
    return this.members.filter(({ core }) => core.state === "StateLeader").map(({ core }) =>
      core.id
    );
  }

  /** Delivers messages until there are no more. */
  settle(): void {
    for (let round = 0; round < 1000; round++) {
      const messages = this.members.flatMap((member) => member.work());
      if (messages.length === 0) return;
      this.sent.push(...messages);

      for (const message of messages) {
        const isLost = this.cutOff.has(message.from) || this.cutOff.has(message.to);
        if (!isLost) this.at(message.to).receive(message);
      }
    }
    throw new Error("The members do not stop talking");
  }

  tick(count: number): void {
    for (let i = 0; i < count; i++) {
      for (const { core } of this.members) core.tick();
      this.settle();
    }
  }

  /** Proposes each text on a member, and lets the group settle after each. */
  propose(id: number, ...texts: string[]): void {
    for (const text of texts) {
      this.at(id).core.propose(bytes(text));
      this.settle();
    }
  }

  change(id: number, ...args: Parameters<typeof change>): void {
    this.at(id).core.proposeEntries([change(...args)]);
    this.settle();
  }
}
