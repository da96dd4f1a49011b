import { checkOptions, checkValue, integer } from "../../../_internal/options.ts";
import type { Codec } from "../../../kv/codec.ts";
import type { KafkaRecord } from "../client/records.ts";
import {
  aggregate,
  joinSide,
  notAwaited,
  type Step,
  type StreamRecord,
  window,
  type Windowed,
} from "./_operators.ts";
import { fromJson, toExactJson, toJson } from "./_json.ts";
import type { Task } from "./_task.ts";

/** Options of {@linkcode Topology.stream}. */
export interface SourceOptions<Value> {
  /** The format of the values. Default: JSON. */
  value?: Pick<Codec<Value>, "decode"> | undefined;
  /** Returns a value's event time, in epoch milliseconds. Default: the record's timestamp. */
  time?: ((value: Value) => number) | undefined;
}

/** The handling of records that come out of order. */
export interface LatenessOptions {
  /** How far a record may be behind the latest event time of its partition. Default: 0. */
  graceMs?: number | undefined;
  /** The topic for records that come later still, as JSON. Without it they are only counted. */
  lateTopic?: string | undefined;
}

/** Options of {@linkcode Stream.window}. */
export interface WindowOptions extends LatenessOptions {
  /** The length of a window. */
  sizeMs: number;
  /** The time between the starts of sliding windows. Default: `sizeMs`, which makes them tumbling. */
  slideMs?: number | undefined;
}

/** Options of {@linkcode Stream.join}. */
export interface JoinOptions extends LatenessOptions {
  /** The most by which the event times of a pair differ. */
  withinMs: number;
}

/** A topology as a job runs it. */
export interface Plan {
  /** The steps that read each topic. */
  readonly sources: Map<string, ((record: KafkaRecord, task: Task) => void | Promise<void>)[]>;
  /** The topics of `groupBy()`. */
  readonly shuffles: Set<string>;
  statefulSteps: number;
}

const LATENESS_RULES = { graceMs: integer(0), lateTopic: "string" } as const;
const MAX_OVERLAP = 1000;
const decoder = new TextDecoder();

function subscribe(
  plan: Plan,
  topic: string,
  step: (record: KafkaRecord, task: Task) => void | Promise<void>,
) {
  checkValue("a Topology", "topic", topic, "string");
  plan.sources.set(topic, [...plan.sources.get(topic) ?? [], step]);
}

function source<Value>(plan: Plan, topic: string, options: SourceOptions<Value>): Stream<Value> {
  const rules = { value: "object", time: "function" } as const;
  const { value: codec, time: timeOf } = checkOptions("stream()", options, rules);
  const stream = new Stream<Value>(plan);
  subscribe(plan, topic, (record, task) => {
    if (record.value === null) return;
    const value = codec ? codec.decode(record.value) : fromJson<Value>(record.value);
    const time = checkValue(
      "stream()",
      "time",
      timeOf ? notAwaited(timeOf(value)) : record.timestamp,
      integer(0),
    );
    return stream.push({ key: record.key && decoder.decode(record.key), value, time }, task);
  });
  return stream;
}

function lateStep(topic: string | undefined): Step<unknown> {
  return ({ key, value, time }, task) => {
    task.late++;
    if (topic !== undefined) task.send(topic, { key, value: toJson(value), timestamp: time });
  };
}

/** Records on their way through a {@linkcode Topology}. Each method adds a step that reads them. */
export class Stream<Value> {
  readonly #plan: Plan;
  readonly #steps: Step<Value>[] = [];

  /** @internal */
  constructor(plan: unknown) {
    this.#plan = plan as Plan;
  }

  /** @internal */
  async push(record: StreamRecord<Value>, task: unknown): Promise<void> {
    for (const step of this.#steps) await step(record, task as Task);
  }

  #then<Next>(make: (emit: Step<Next>) => Step<Value>): Stream<Next> {
    const next = new Stream<Next>(this.#plan);
    this.#steps.push(make((record, task) => next.push(record, task)));
    return next;
  }

  #name(): string {
    return String(this.#plan.statefulSteps++);
  }

  /** Keeps the records that pass a test. */
  filter(test: (value: Value, key: string | null) => boolean | Promise<boolean>): Stream<Value> {
    return this.#then((emit) => async (record, task) => {
      if (await test(record.value, record.key)) await emit(record, task);
    });
  }

  /** Replaces each value. */
  map<Next>(convert: (value: Value, key: string | null) => Next | Promise<Next>): Stream<Next> {
    return this.flatMap<Next>(async (value, key) => [await convert(value, key)]);
  }

  /** Replaces each value by any number of them. */
  flatMap<Next>(
    convert: (value: Value, key: string | null) => Iterable<Next> | Promise<Iterable<Next>>,
  ): Stream<Next> {
    return this.#then((emit) => async (record, task) => {
      for (const value of await convert(record.value, record.key)) {
        await emit({ ...record, value }, task);
      }
    });
  }

  /** Gives records another key. They pass as JSON through a topic, which the job creates. */
  groupBy(keyOf: (value: Value, key: string | null) => string, topic: string): Stream<Value> {
    this.#plan.shuffles.add(topic);
    this.#steps.push(({ key, value, time }, task) => {
      const next = checkValue("groupBy()", "key", notAwaited(keyOf(value, key)), "string");
      task.send(topic, { key: next, value: toExactJson(value), timestamp: time });
    });
    return source(this.#plan, topic, {});
  }

  /** Folds each key's values into a state, which is kept as JSON, and emits every new state. */
  aggregate<State>(
    initial: State,
    add: (state: State, value: Value, key: string | null) => State,
  ): Stream<State> {
    return this.#then((emit) => aggregate(this.#name(), initial, add, emit));
  }

  /**
   * Folds each key's values by windows of event time. A window is emitted once, when a record of its
   * partition has passed its end by `graceMs`.
   */
  window<State>(
    options: WindowOptions,
    initial: State,
    add: (state: State, value: Value, key: string | null) => State,
  ): Stream<Windowed<State>> {
    const rules = { ...LATENESS_RULES, sizeMs: integer(1), slideMs: integer(1) };
    const checked = checkOptions("window()", options, rules, { required: ["sizeMs"] });
    const { sizeMs, slideMs = sizeMs, graceMs = 0, lateTopic } = checked;
    checkValue("window()", "slideMs", slideMs, integer(Math.ceil(sizeMs / MAX_OVERLAP), sizeMs));
    return this.#then((emit) =>
      window(this.#name(), { sizeMs, slideMs, graceMs }, initial, add, emit, lateStep(lateTopic))
    );
  }

  /** Pairs each record with those of another stream that have its key and are near it in time. */
  join<Other>(other: Stream<Other>, options: JoinOptions): Stream<[Value, Other]> {
    const rules = { ...LATENESS_RULES, withinMs: integer(0) };
    const checked = checkOptions("join()", options, rules, { required: ["withinMs"] });
    if (other.#plan !== this.#plan) throw new TypeError("Cannot join streams of two topologies");
    const times = { withinMs: checked.withinMs, graceMs: checked.graceMs ?? 0 };
    const [left, right, late] = [this.#name(), this.#name(), lateStep(checked.lateTopic)];
    return this.#then((emit) => {
      other.#steps.push(
        joinSide<Other, Value>(
          [right, left],
          times,
          (record, value, task) => emit({ ...record, value: [value, record.value] }, task),
          late,
        ),
      );
      return joinSide<Value, Other>(
        [left, right],
        times,
        (record, value, task) => emit({ ...record, value: [record.value, value] }, task),
        late,
      );
    });
  }

  /** Pairs each record with the latest value that a topic of JSON has for its key, or null. */
  joinTable<Row>(topic: string): Stream<[Value, Row | null]> {
    const name = this.#name();
    const keyOf = (key: string | null) => `${name}\0${JSON.stringify(key)}`;
    subscribe(this.#plan, topic, ({ key, value }, task) => {
      if (key) task.set(keyOf(decoder.decode(key)), value ? fromJson(value) : undefined);
    });
    return this.#then((emit) => (record, task) =>
      emit({ ...record, value: [record.value, task.get<Row>(keyOf(record.key)) ?? null] }, task)
    );
  }

  /** Writes the records to a topic, by default as JSON, with their event time as the timestamp. */
  to(topic: string, options: { value?: Pick<Codec<Value>, "encode"> | undefined } = {}): void {
    checkValue("to()", "topic", topic, "string");
    const { value: codec } = checkOptions("to()", options, { value: "object" });
    this.#steps.push(({ key, value, time }, task) => {
      task.send(topic, {
        key,
        value: codec ? codec.encode(value) : toJson(value),
        timestamp: time,
      });
    });
  }
}

/**
 * The steps of a stream job. Stored state belongs to a step by its place among those with state, so
 * add such steps only after the existing ones, or give the job another id.
 */
export class Topology {
  readonly #plan: Plan = { sources: new Map(), shuffles: new Set(), statefulSteps: 0 };

  /** @internal */
  get plan(): unknown {
    return this.#plan;
  }

  /** Reads a topic, without its tombstones. */
  stream<Value>(topic: string, options: SourceOptions<Value> = {}): Stream<Value> {
    return source(this.#plan, topic, options);
  }
}
