/**
 * Keeps the topology in the log `amqp:topology`, and the same on all brokers. A record's key is the
 * format's version, 1, and its value an edit (topology.ts) as a field table; the edits of a change
 * share a batch. Now and then all definitions are written again, and what precedes them is dropped.
 * A setting is stored inside an exchange of a virtual host that nobody can open, which is how brokers of
 * the first release keep it without knowing it.
 *
 * A single broker logs only what is durable. In a cluster the log's leader makes every change.
 */
import { deadline, sleep, systemClock } from "../../../_internal/time.ts";
import { BrokerLogError, type LogStore, type NewRecord, type Replication } from "../log/mod.ts";
import { PATIENCE_MS, RETRY_MS, Service } from "./_calls.ts";
import {
  type Definition,
  isLasting,
  keyOf,
  logNameOf,
  type QueueDefinition,
} from "./definitions.ts";
import { delayQueue } from "./_delays.ts";
import { decodeTable, encodeTable, type FieldTable } from "./fields.ts";
import type { Change, Edit, Topology } from "./topology.ts";
import { AmqpError } from "./errors.ts";

const LOG = "amqp:topology";
const VERSION = Uint8Array.of(1);
const MIN_RECORDS_TO_COMPACT = 4_096;
const RECORDS_PER_BATCH = 256;
const VISIT_MS = 2_000;
/** How long a broker may be silent before its transient queues are deleted. */
const MAX_SILENCE_MS = 10_000;
/** A broker that refuses two calls this far apart has died. */
const SECOND_CALL_MS = 400;
const WRAPPER = {
  kind: "exchange",
  vhost: "\0settings",
  type: "fanout",
  durable: true,
  arguments: {},
};

function recordOf({ exists, definition }: Edit): NewRecord {
  const stored = definition.kind === "setting"
    ? { ...WRAPPER, name: keyOf(definition), setting: definition }
    : definition;
  return { key: VERSION, value: encodeTable({ exists, definition: stored as FieldTable }) };
}

function editOf(value: Uint8Array): Edit {
  const { exists, definition } = decodeTable(value) as { exists: boolean; definition: FieldTable };
  return { exists, definition: (definition.setting ?? definition) as Definition };
}

/** Declares a queue `recovered-ID` for each queue's log that the topology does not know. Returns a sentence for each. */
export function recoverQueues(store: LogStore): string[] {
  const log = store.log(LOG);
  const template = delayQueue(1, "");
  const known = new Set([logNameOf(template)]);
  for (const { value } of log.records(0)) {
    const { definition } = editOf(value!);
    if (definition.kind === "queue") known.add(logNameOf(definition));
  }
  const orphans = store.names().filter((name) =>
    name.startsWith("amqp:queue:") && !known.has(name)
  );
  return orphans.map((logName) => {
    const id = logName.slice("amqp:queue:".length);
    const name = `recovered-${id}`;
    log.append([recordOf({ exists: true, definition: { ...template, id, name } })]);
    return `The messages of a queue whose declaration is lost are in ${name}`;
  });
}

export class Catalog {
  /** Tells this run of the broker from its earlier ones. */
  readonly run: string = crypto.randomUUID();
  readonly #topology: Topology;
  readonly #replication: Replication;
  readonly #isPersistent: boolean;
  readonly #isClustered: boolean;
  readonly #changes: Service<Change, number>;
  /** Makes a broker apply the log up to an offset, and returns its run. */
  readonly #visits: Service<{ offset: number }, string>;
  /** When each broker that does not answer has first failed to. */
  readonly #missingSince = new Map<number, number>();
  /** The offset of the first record that has not been applied. */
  #offset = -1;
  #last: Promise<unknown> = Promise.resolve();
  #isSweeping = false;
  #isClosed = false;
  readonly #closing = new AbortController();

  constructor(topology: Topology, replication: Replication, isPersistent: boolean) {
    this.#topology = topology;
    this.#replication = replication;
    this.#isClustered = replication.members.length > 1;
    this.#isPersistent = isPersistent;
    this.#changes = new Service<Change, number>(replication, "amqp-change")
      .handle((change) => this.#lead(change));
    this.#visits = new Service<{ offset: number }, string>(replication, "amqp-visit")
      .handle(async ({ offset }) => {
        this.#catchUp();
        if (this.#offset < offset) await this.#refresh();
        return this.run;
      });
  }

  /** Applies what the log has. */
  open(): void {
    this.#replication.join(LOG);
    this.#catchUp();
  }

  /** Whether records that were never applied here have been dropped. */
  get #hasMissedRecords(): boolean {
    return this.#offset >= 0 && this.#offset < this.#replication.store.log(LOG).startOffset;
  }

  #catchUp(isWhole: boolean = this.#replication.writable(LOG) !== undefined): void {
    // A copy that is still arriving lacks definitions, whose queues would be deleted for good.
    if (this.#isClosed || this.#hasMissedRecords && !isWhole) return;

    const log = this.#replication.writable(LOG) ?? this.#replication.store.log(LOG);
    const isFromStart = this.#offset < log.startOffset;
    // Only the last edit of each counts, so that no queue is opened just to be deleted.
    const latest = new Map<string, Edit>();
    if (isFromStart) {
      for (const [key, definition] of this.#topology.definitions) {
        latest.set(key, { exists: false, definition });
      }
    }
    const deleted: Definition[] = [];
    for (const { key, value } of log.records(Math.max(this.#offset, log.startOffset))) {
      if (key?.[0] !== VERSION[0]) {
        throw new BrokerLogError("unsupported", `Cannot read ${LOG}: its format is newer`);
      }
      const edit = editOf(value!);
      latest.set(keyOf(edit.definition), edit);
      if (isFromStart && !edit.exists) deleted.push(edit.definition);
    }
    this.#offset = Math.max(this.#offset, log.durableOffset);
    for (const edit of latest.values()) this.#topology.apply(edit);
    if (deleted.length > 0) this.#removeLeftovers(deleted);
  }

  /** A crash may have come between a queue's deletion and that of its log. */
  #removeLeftovers(deleted: readonly Definition[]): void {
    const names = new Set(this.#replication.store.names());
    for (const one of deleted) {
      if (one.kind !== "queue" || !names.has(logNameOf(one))) continue;
      this.#replication.remove(logNameOf(one)).catch(() => {});
    }
  }

  /** Applies every change that has been made on any broker. */
  refresh(): Promise<void> {
    return this.#isClustered ? this.#patiently(() => this.#refresh()) : Promise.resolve();
  }

  async #refresh(): Promise<void> {
    await this.#replication.catchUp(LOG);
    this.#catchUp(true);
  }

  /** Makes a change. When it resolves, every broker that is well has applied it. */
  change(change: Change): Promise<void> {
    if (!this.#isClustered) return this.#lead(change).then(() => {});
    const isNew = change.verb === "set" || change.verb === "unset";
    const hint = isNew ? "; a leader of the first release cannot change settings" : "";
    return this.#patiently(async () => {
      const leader = this.#replication.leader(LOG);
      if (leader === undefined) throw new Error("it has no leader");
      if (await this.#changes.call(leader, change, PATIENCE_MS / 3) > this.#offset) {
        await this.#refresh();
      }
    }, `${hint}; the change may still take effect`);
  }

  async #patiently(attempt: () => Promise<void>, hint = ""): Promise<void> {
    const end = systemClock.monotonic() + PATIENCE_MS;
    for (;; await sleep(RETRY_MS, { signal: this.#closing.signal })) {
      try {
        return await attempt();
      } catch (error) {
        if (error instanceof AmqpError) throw error;
        if (!this.#isClosed && systemClock.monotonic() < end) continue;
        const message = `the cluster is unavailable: ${(error as Error).message}${hint}`;
        throw new AmqpError("internal_error", message);
      }
    }
  }

  /** Resolves when the changes that this broker is leading have been made. */
  idle(): Promise<unknown> {
    return this.#last;
  }

  async #lead(change: Change): Promise<number> {
    const committed = this.#last.then(() => this.#commit(change));
    this.#last = committed.catch(() => {});
    const hasChanged = await committed;
    const offset = this.#offset;
    if (!this.#isClustered || !hasChanged) return offset;
    const well = this.#replication.members.filter((member) => !this.#missingSince.has(member));
    await Promise.all(well.map((member) => this.#visit(member)));
    return offset;
  }

  #visit(member: number): Promise<string | undefined> {
    return this.#visits.call(member, { offset: this.#offset }, VISIT_MS)
      .catch(() => undefined);
  }

  /** Returns a broker's run: empty if it has died, and `undefined` if it is only silent. */
  async runOf(member: number): Promise<string | undefined> {
    const ask = () =>
      deadline(this.#visits.call(member, { offset: -1 }, 2 * VISIT_MS), VISIT_MS, () => undefined);
    return await ask().catch(async () => {
      await sleep(SECOND_CALL_MS, { signal: this.#closing.signal });
      return await ask().catch(() => "");
    });
  }

  /** Tells whether a transient queue has ended with its broker, which a sweep will notice only later. */
  async isOrphan(queue: QueueDefinition): Promise<boolean> {
    if (!this.#isClustered || isLasting(queue) || queue.run === this.run) return false;
    return (await this.runOf(queue.home) ?? queue.run) !== queue.run;
  }

  async #commit(change: Change): Promise<boolean> {
    const log = this.#isClosed ? undefined : this.#replication.writable(LOG);
    if (log === undefined) throw new BrokerLogError("not_leader", `Cannot write ${LOG} here`);
    if (this.#isClustered) this.#catchUp();
    const edits = this.#topology.plan(change);
    // A new binding's ends exist, and those of an old one still do.
    const logged = edits.filter(({ definition }) => this.#isLogged(definition));
    if (logged.length > 0) {
      log.append(logged.map(recordOf));
      await log.flush();
    }
    if (this.#isClustered) this.#catchUp();
    else for (const edit of edits) this.#topology.apply(edit);
    const { size } = this.#topology.definitions;
    if (log.endOffset - log.startOffset > 2 * size + MIN_RECORDS_TO_COMPACT) {
      // The change has been made; the next one compacts if this fails.
      await this.#compact().catch(() => {});
    }
    return edits.length > 0;
  }

  #isLogged(definition: Definition): boolean {
    return this.#isClustered || this.#isPersistent && this.#topology.isDurable(definition);
  }

  async #compact(): Promise<void> {
    const log = this.#replication.writable(LOG)!;
    const start = log.endOffset;
    const records = [...this.#topology.definitions.values()]
      .filter((definition) => this.#isLogged(definition))
      .map((definition) => recordOf({ exists: true, definition }));
    while (records.length > 0) log.append(records.splice(0, RECORDS_PER_BATCH));
    await log.flush();
    await log.dropBefore(start);
  }

  /** The leader deletes the transient queues of brokers that have restarted or gone. */
  async sweep(): Promise<void> {
    if (!this.#isClustered || this.#isSweeping) return;
    // Without a leader, the next sweep tries again.
    if (this.#hasMissedRecords) await this.#refresh().catch(() => {});
    this.#catchUp();
    if (this.#replication.writable(LOG) === undefined) return this.#missingSince.clear();
    const queues = [...this.#topology.definitions.values()]
      .filter((one) => one.kind === "queue").filter((queue) => !isLasting(queue));
    this.#isSweeping = true;
    await Promise.allSettled(this.#replication.members.map(async (member) => {
      const since = this.#missingSince.get(member) ?? systemClock.monotonic();
      const run = await this.runOf(member);
      if (run) this.#missingSince.delete(member);
      else this.#missingSince.set(member, since);
      if (run === undefined && systemClock.monotonic() - since < MAX_SILENCE_MS) return;
      for (const { vhost, name, id, home, run: itsRun } of queues) {
        if (home !== member || itsRun === run) continue;
        await this.#lead({ verb: "deleteQueue", vhost, name, id });
      }
    }));
    this.#isSweeping = false;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#closing.abort();
    await this.#last;
  }
}
