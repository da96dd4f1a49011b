// @ts-nocheck: tests need no type annotations
/** What a caller learns of an error. */
import { retryLink } from "npm:@trpc/client@11.25.2";
import { TRPCError } from "npm:@trpc/server@11.25.2";
import { RpcError } from "../../../rpc/http/mod.ts";
import type { Case } from "../case.ts";
import { catchError, connect, connectTrpc, t } from "./_test_clients.ts";

const peer = "tRPC";

const throwing = (error) => () => {
  throw error;
};
const failInTrpc = (error, options) =>
  catchError(connectTrpc({ run: t.procedure.query(throwing(error)) }, options).run.query());
const fail = (error, options) => catchError(connect({ run: throwing(error) }, options).run());

/** A case in which both servers throw the same error, and the caller reads its message. */
function showing(task, error, difference?): Case {
  return {
    task,
    peer,
    theirs: async () => (await failInTrpc(error)).message,
    ours: async () => (await fail(error)).message,
    result: error.message,
    difference,
  };
}

class KafkaTopicTakenError extends Error {
  override name = "KafkaTopicTakenError";
  expose = true;
}

function createFlakyCount() {
  let attempts = 0;
  return () => ++attempts < 3 ? Promise.reject(new Error("Busy")) : attempts;
}

export const cases: Case[] = [
  {
    task: "Throw an error with a code",
    peer,
    async theirs() {
      const error = await failInTrpc(new TRPCError({ code: "NOT_FOUND", message: "No such user" }));
      return { code: error.data.code.toLowerCase(), message: error.message };
    },
    async ours() {
      const { code, message } = await fail(new RpcError("not_found", "No such user"));
      return { code, message };
    },
    result: { code: "not_found", message: "No such user" },
  },
  showing(
    "Let another library's error escape from a procedure",
    new Error("Payment refused key sk_live_123"),
    {
      kind: "protective",
      reason: 'The caller gets "The call failed", since the message would leak the key. ' +
        "The server logs the error. Throw an `RpcError`, or set `expose: true`, to send a message.",
      result: "The call failed",
    },
  ),
  showing(
    "Throw a public error of your own class",
    new KafkaTopicTakenError("That topic exists"),
  ),
  showing(
    "Throw a public error that has a property `cmd`",
    Object.assign(new Error("No such command"), { cmd: "deploy", expose: true }),
  ),
  showing(
    "Let an error of the file system escape from a procedure",
    Object.assign(new Error("ENOENT: no such file or directory, open '/etc/app.key'"), {
      code: "ENOENT",
      syscall: "open",
    }),
    {
      kind: "protective",
      reason:
        'The caller gets "The call failed", since the message would leak the server\'s paths. ' +
        "The server logs the error.",
      result: "The call failed",
    },
  ),
  {
    task: "Call a procedure that does not exist",
    peer,
    theirs: async () => (await catchError(connectTrpc({}).gone.query())).data.code.toLowerCase(),
    ours: async () => (await catchError(connect({ run() {} }).gone())).code,
    result: "not_found",
  },
  {
    task: "Report a procedure's bug on the server",
    peer,
    async theirs() {
      const seen = [];
      const onError = ({ error }) => seen.push(error.cause.name);
      const run = t.procedure.query(({ input }) => input.name);
      await catchError(connectTrpc({ run }, { server: { onError } }).run.query());
      return seen;
    },
    async ours() {
      const seen = [];
      const log = ({ error }) => seen.push(error.name);
      await catchError(connect({ run: (input) => input.name }, { server: { log } }).run());
      return seen;
    },
    result: ["TypeError"],
  },
  {
    task: "Retry a failed call",
    peer,
    theirs() {
      const links = [retryLink({ retry: ({ attempts }) => attempts < 3 })];
      return connectTrpc({ count: t.procedure.query(createFlakyCount()) }, { links }).count.query();
    },
    ours() {
      const retryTwice = (_, next) => next().catch(() => next()).catch(() => next());
      return connect({ count: createFlakyCount() }, { client: { interceptors: [retryTwice] } })
        .count();
    },
    result: 3,
  },
];
