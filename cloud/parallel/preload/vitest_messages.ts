/**
 * The private messages between Vitest and a worker of its `forks` pool. The pool greets a new worker, gives
 * it a task with test files, and says farewell; the worker replies to each. In between, each side calls
 * functions of the other. Before version 4 the pool is Tinypool, and a call travels as V8's serialization.
 */
import { Buffer } from "node:buffer";
import v8 from "node:v8";

/** The settings of a project that matter here. */
export interface ProjectConfig {
  readonly root: string;
  readonly name?: string;
  readonly pool?: string;
  readonly isolate?: boolean;
  readonly poolOptions?: { readonly forks?: { readonly isolate?: boolean } };
  readonly coverage?: { readonly enabled?: boolean; readonly provider?: string };
  readonly runner?: string;
  readonly snapshotEnvironment?: string;
  readonly testTimeout?: number;
  readonly hookTimeout?: number;
  readonly inspect?: unknown;
  readonly inspectBrk?: unknown;
  readonly experimental?: { readonly viteModuleRunner?: boolean };
}

/** A task's files, and how they are to run. */
export interface Work {
  readonly config?: ProjectConfig;
  readonly environment?: { readonly name: string };
  readonly files?: readonly (string | { readonly filepath: string })[];
  /** In watch mode, the files that have changed. */
  readonly invalidates?: readonly string[];
}

/** The new text of a file with snapshots, or `null` if it is to be removed. */
export interface SnapshotChange {
  readonly path: string;
  readonly text: string | null;
}

/** A message of the pool, or a worker's reply. */
export interface Message {
  readonly type?: string;
  readonly source?: string;
  readonly name?: string;
  readonly taskId?: number;
  readonly poolId?: number;
  readonly task?: Work;
  readonly context?: Work;
  readonly error?: unknown;
  /** Our addition to the reply to a task: why the worker should get no further file. */
  readonly doubt?: string | undefined;
  /** Our addition to the reply to a task: the changes to snapshots that the worker has left to the runner. */
  readonly snapshots?: readonly SnapshotChange[];
  /** Our addition to the reply to a task: why a second try would not find what this one found. */
  readonly lastingEffect?: string | undefined;
  /** Our addition to the reply to a task: the modules that its file has added to the project. */
  readonly newModules?: readonly string[];
  readonly __tinypool_worker_message__?: true;
  readonly __vitest_worker_request__?: true;
  readonly __vitest_worker_response__?: true;
}

/** A call of a function, or its result. */
export interface Call {
  /** `q` for a call, and `s` for a result. */
  readonly t: "q" | "s";
  /** Links the two. A call that needs no result has none. */
  readonly i?: string | undefined;
  /** The name of the function. */
  readonly m?: string;
  readonly a?: readonly unknown[];
  readonly r?: unknown;
}

const TINYPOOL = { __tinypool_worker_message__: true } as const;
const OWN_REPLY = { __vitest_worker_response__: true } as const;

/** Returns what a message of the pool asks for. */
export function kindOf(value: unknown): "greeting" | "task" | "farewell" | undefined {
  const message: Message = Object(value);
  if (message.__tinypool_worker_message__) {
    if (message.source === "pool") return "greeting";
    return message.name === "teardown" ? "farewell" : "task";
  }

  if (!message.__vitest_worker_request__) return undefined;
  if (message.type === "start") return "greeting";
  return message.type === "stop" ? "farewell" : "task";
}

/** Tells whether a worker sends this in reply to a message of the pool. */
export function isReply(value: unknown): value is Message {
  const message: Message = Object(value);
  return Boolean(message.__tinypool_worker_message__ || message.__vitest_worker_response__);
}

/** Returns the reply of a worker that has done what a message asks, or has failed with an error. */
export function replyTo(message: Message, error?: unknown): Message {
  const kind = kindOf(message)!;
  if (!message.__tinypool_worker_message__) {
    const types = { greeting: "started", task: "testfileFinished", farewell: "stopped" };
    return { ...OWN_REPLY, type: types[kind], error };
  }

  const { taskId } = message;
  const ready = { source: "pool", ready: true };
  const done = { source: "port", taskId, result: null, error: error ?? null };
  return { ...TINYPOOL, ...kind === "greeting" ? ready : done } as Message;
}

/** Tells whether a worker sends this when it has finished a task. */
export function endsTask(value: unknown): value is Message {
  return isReply(value) && (value.source === "port" || value.type === "testfileFinished");
}

export function workOf(greeting: Message, task: Message): Work {
  return { ...greeting.context, ...task.context, ...task.task };
}

/** From version 4 on, only the greeting has the settings. A file may change those of its worker. */
export function withOwnConfig(greeting: Message, task: Message): Message {
  return task.context === undefined ? task : { ...task, context: workOf(greeting, task) };
}

/** Returns why a worker cannot be reused for some work, if there is a reason. */
export function findObstacle({ config, environment, files }: Work): string | undefined {
  if (typeof config?.root !== "string" || !Array.isArray(files) || environment === undefined) {
    return "this version of Vitest has messages that we do not know";
  }
  if (config.pool !== "forks") return `the pool is ${config.pool}, and only forks can be`;
  if (files.length !== 1 || (config.poolOptions?.forks?.isolate ?? config.isolate) === false) {
    return "Vitest does not isolate the files, and so keeps its workers itself";
  }
  if (environment.name !== "node") {
    return `the environment is ${environment.name}, and only node can be reset`;
  }
  if (config.runner || config.experimental?.viteModuleRunner === false) {
    return "the project has a runner of its own";
  }
  if (config.snapshotEnvironment) return "the project has a snapshot environment of its own";
  return config.inspect || config.inspectBrk ? "a debugger is attached" : undefined;
}

/** Returns the call or the result in a message, if it is one. */
export function readCall(value: unknown): Call | undefined {
  const { type, data } = Object(value) as { type?: string; data?: number[] };
  const bytes = type === "Buffer" && Array.isArray(data) ? Buffer.from(data) : value;
  try {
    const call: Call = Object(Buffer.isBuffer(bytes) ? v8.deserialize(bytes) : bytes);
    return call.t === "q" || call.t === "s" ? call : undefined;
  } catch {
    // A test may send what it likes.
    return undefined;
  }
}

/** Returns the message with a call's result, in the form that the call's own message has. */
export function resultOf(message: unknown, { i }: Call, result: unknown): unknown {
  const call: Call = { t: "s", i, r: result };
  return (message as Partial<Call>).t === undefined ? v8.serialize(call) : call;
}
