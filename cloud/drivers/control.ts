/**
 * The protocol by which tests control a server's thread: a TCP connection for each request, with one
 * line of JSON each way. Unlike a message port, it also reaches the thread from a runner's workers.
 */
import { connect } from "node:net";
import { messageOf } from "../../_internal/message_of.ts";
import { TestServiceError, type TestServiceErrorCode } from "./test_service_error.ts";

export const HOSTNAME = "127.0.0.1";

/** All that another process needs to use and control a server. */
export interface Descriptor {
  controlPort: number;
  /** The secret that keeps other programs and web pages from controlling the thread. */
  token: string;
  id: number;
  port: number;
  secondPort?: number | undefined;
  url: string;
  env: Record<string, string>;
  /** For a server of a Compose file: its name there, and each offered variable with its name in `env`. */
  compose?: { service: string; variables: Record<string, string> };
}

export type Command =
  /** Thread 0 is the server's own. Each other number is a further thread, which its forks share. */
  | { name: "fork"; thread?: number }
  /** Starts the further threads from 1 to `count`, and does not wait for them. */
  | { name: "prepareThreads"; count: number }
  | { name: "reset" | "keepAsBaseline" | "cutConnections" | "goDown" | "comeUp" | "stop" }
  /** Keeps the server's state, in place of the last one kept. `rollBack` returns to it, without any client. */
  | { name: "checkpoint" | "rollBack" }
  | { name: "claim"; worker: string }
  | { name: "advanceTime"; durationMs: number }
  | { name: "checkTime"; timeMs: number }
  | { name: "setTime"; timeMs?: number | undefined; isFrozen: boolean }
  | { name: "setLatency"; latencyMs: number }
  | { name: "setReadOnly"; isReadOnly: boolean };

export interface Request {
  token: string;
  id: number;
  command: Command;
}

/** The response to a request, and a thread's message once it has started. */
export interface Response {
  server?: Descriptor | undefined;
  error?: { code: TestServiceErrorCode; message: string };
}

/** Returns the server that a response describes, if any, or throws its error. */
export function unwrap({ server, error }: Response): Descriptor | undefined {
  if (error) throw new TestServiceError(error.code, error.message);
  return server;
}

/** Turns the outcome of a command into its response. */
export async function respond(run: () => Promise<Descriptor | void>): Promise<Response> {
  try {
    return { server: await run() ?? undefined };
  } catch (error) {
    const code = error instanceof TestServiceError ? error.code : "failed";
    return { error: { code, message: messageOf(error) } };
  }
}

export function stoppedError(cause?: unknown): TestServiceError {
  return new TestServiceError("stopped", "Cannot use the service: it has been stopped", { cause });
}

/** Runs a command on a server, and returns the new server if it makes one. */
export async function send(target: Descriptor, command: Command): Promise<Descriptor | undefined> {
  const request: Request = { token: target.token, id: target.id, command };
  const line = await new Promise<string>((resolve, reject) => {
    let text = "";
    let failure: unknown;
    // Not `dial()`, which needs built-ins that Node.js 20 and Jest's sandbox lack.
    connect(target.controlPort, HOSTNAME)
      .setEncoding("utf8")
      .on("data", (chunk) => text += chunk)
      .on("error", (error) => failure = error)
      .on("close", () => text.endsWith("\n") ? resolve(text) : reject(stoppedError(failure)))
      .write(`${JSON.stringify(request)}\n`);
  });
  return unwrap(JSON.parse(line));
}
