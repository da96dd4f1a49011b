// @ts-nocheck: tests need no type annotations
/** Headers, logins and middleware. */
import { TRPCError } from "npm:@trpc/server@11.25.2";
import { callContext, CallVariable } from "../../../rpc/http/mod.ts";
import type { Case } from "../case.ts";
import { catchError, connect, connectTrpc, createTrpcFetch, ENDPOINT, t } from "./_test_clients.ts";

const peer = "tRPC";
const createContext = ({ req }) => ({ token: req.headers.get("authorization") });
const withToken = (token) => ({ headers: { authorization: token } });

export const cases: Case[] = [
  {
    task: "Compute a header for each request, and read it in a procedure",
    peer,
    async theirs() {
      let count = 0;
      const client = { headers: () => Promise.resolve({ authorization: `Bearer ${++count}` }) };
      const procedures = { token: t.procedure.query(({ ctx }) => ctx.token) };
      const { token } = connectTrpc(procedures, { server: { createContext }, client });
      return [await token.query(), await token.query()];
    },
    async ours() {
      let count = 0;
      const client = { headers: () => Promise.resolve({ authorization: `Bearer ${++count}` }) };
      const token = () => callContext().request.headers.get("authorization");
      const api = connect({ token }, { client });
      return [await api.token(), await api.token()];
    },
    result: ["Bearer 1", "Bearer 2"],
  },
  {
    task: "Require a login, and pass the user to a procedure",
    peer,
    async theirs() {
      const me = t.procedure.use(({ ctx, next }) => {
        if (ctx.token !== "secret") throw new TRPCError({ code: "UNAUTHORIZED" });
        return next({ ctx: { user: "Ada" } });
      }).query(({ ctx }) => ctx.user);
      const call = (token) =>
        connectTrpc({ me }, { server: { createContext }, client: withToken(token) }).me.query();
      return { user: await call("secret"), stranger: (await catchError(call("guess"))).data.code };
    },
    async ours() {
      const user = new CallVariable();
      const login = (context, next) => {
        if (context.request.headers.get("authorization") !== "secret") {
          throw Object.assign(new Error("Please log in"), { code: "UNAUTHORIZED" });
        }
        user.set(context, "Ada");
        return next();
      };
      const server = { interceptors: [login] };
      const call = (token) =>
        connect({ me: () => user.get() }, { server, client: withToken(token) }).me();
      return { user: await call("secret"), stranger: (await catchError(call("guess"))).code };
    },
    result: { user: "Ada", stranger: "UNAUTHORIZED" },
  },
  {
    task: "Log around each call with middleware",
    peer,
    async theirs() {
      const lines = [];
      const count = t.procedure.use(async ({ path, next }) => {
        lines.push(`begin ${path}`);
        const result = await next();
        lines.push(`end ${result.data}`);
        return result;
      }).query(() => 2);
      return { count: await connectTrpc({ count }).count.query(), lines };
    },
    async ours() {
      const lines = [];
      const logging = async ({ method }, next) => {
        lines.push(`begin ${method}`);
        const result = await next();
        lines.push(`end ${result}`);
        return result;
      };
      const api = connect({ count: () => 2 }, { server: { interceptors: [logging] } });
      return { count: await api.count(), lines };
    },
    result: { count: 2, lines: ["begin count", "end 2"] },
  },
  {
    task: "Set a cookie or another header of the response in a procedure",
    peer,
    async theirs() {
      const logIn = t.procedure.mutation(({ ctx }) => ctx.resHeaders.set("set-cookie", "id=7"));
      const server = { createContext: ({ resHeaders }) => ({ resHeaders }) };
      const fetch = createTrpcFetch({ logIn }, server);
      const init = { method: "POST", headers: { "content-type": "application/json" } };
      return (await fetch(`${ENDPOINT}/logIn`, init)).headers.get("set-cookie");
    },
    result: "id=7",
    difference: {
      kind: "missing",
      reason: "A method cannot reach the response. Set the header in the route that calls " +
        "`rpc.fetch()`, or log in through a route of `web`.",
    },
  },
];
