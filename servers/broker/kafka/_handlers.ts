/** The shape of the functions that answer requests, and how their failures become error codes. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { BrokerLogError, type BrokerLogErrorCode } from "../log/log_error.ts";
import type { BrokerAddress } from "./address.ts";
import type { ApiName, NewResponse, Request } from "./protocol/apis.ts";
import type { Header } from "./protocol/frames.ts";
import { type ErrorName, ERRORS, KafkaError } from "./protocol/kafka_error.ts";

/** The circumstances of a request. */
export interface Call extends Header {
  readonly clientHost: string;
  /** That of its listener, in Kafka's words: `PLAINTEXT`, `SASL_SSL` and so on. */
  readonly securityProtocol: string;
  /** Aborts when the client has left. */
  readonly signal: AbortSignal;
  /** The brokers that are up, as this client reaches them. */
  brokers(): (BrokerAddress & { id: number })[];
  /** Lets the connection start its next request before this one is answered. */
  proceed(): void;
}

export type Handlers<Names extends ApiName> = {
  [Name in Names]: (request: Request<Name>, call: Call) => Promise<NewResponse<Name>>;
};

export interface Failure {
  error: number;
  message: string;
}

const LOG_ERRORS: Record<BrokerLogErrorCode, ErrorName> = {
  closed: "not_leader_or_follower",
  not_leader: "not_leader_or_follower",
  corrupt_batch: "corrupt_message",
  too_large: "message_too_large",
  unsupported: "unsupported_compression_type",
  damaged: "kafka_storage_error",
  disk_full: "kafka_storage_error",
  in_use: "kafka_storage_error",
  io_error: "kafka_storage_error",
};
const MAX_MESSAGE_LENGTH = 1000;

/** Returns an error's code and message. `ofLog` stands for any failure of a log. Faults are thrown. */
export function failureOf(error: unknown, ofLog?: ErrorName): Failure {
  if (!(error instanceof KafkaError || error instanceof BrokerLogError)) throw error;
  const name = error instanceof KafkaError ? error.code : ofLog ?? LOG_ERRORS[error.code];
  const message = error.message.slice(0, MAX_MESSAGE_LENGTH);
  return { error: ERRORS[name as ErrorName] ?? ERRORS.unknown_server_error, message };
}

/** Runs a part of a request, and returns its result or its failure. */
export async function attempt<Result extends object>(
  run: () => Result | void | Promise<Result | void>,
  ofLog?: ErrorName,
): Promise<Partial<Result & Failure>> {
  try {
    return await run() ?? {};
  } catch (error) {
    return failureOf(error, ofLog) as Partial<Result & Failure>;
  }
}

/** Answers each partition of a request's topics. */
export async function eachPartition<
  Part extends { partition: number } | number,
  Result extends object,
>(
  topics: readonly { name: string; partitions: readonly Part[] }[],
  answer: (topic: string, part: Part) => Result | void | Promise<Result | void>,
): Promise<{ name: string; partitions: ({ partition: number } & Partial<Result & Failure>)[] }[]> {
  const answers = [];
  for (const { name, partitions: parts } of topics) {
    const partitions = [];
    for (const part of parts) {
      const partition = typeof part === "number" ? part : part.partition;
      partitions.push({ partition, ...await attempt(() => answer(name, part)) });
      await turnIfDue(4);
    }
    answers.push({ name, partitions });
  }
  return answers;
}

/** The bits of the operations that a client may do, which without ACLs are all that apply. */
export const OPERATIONS = {
  topic: 0b1101_1111_1000,
  group: 0b1_0100_1000,
  cluster: 0b1_1111_1010_0000,
};
