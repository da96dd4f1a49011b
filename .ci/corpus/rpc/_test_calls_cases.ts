// @ts-nocheck: tests need no type annotations
/** Procedures, their inputs and their results. */
import { httpLink } from "npm:@trpc/client@11.25.2";
import { z } from "npm:zod@4.6.7";
import { acceptBatches, HttpRpcClient, RpcHandler } from "../../../rpc/http/mod.ts";
import type { Case } from "../case.ts";
import { catchError, connect, connectTrpc, createTrpcFetch, ENDPOINT, t } from "./_test_clients.ts";

const peer = "tRPC";
const User = z.object({ name: z.string().trim().min(1), role: z.string().default("reader") });
const echo = (input) => input;
const echoing = (schema) => t.procedure.input(schema).mutation(({ input }) => input);

/** A case in which both servers return the same value. */
function returning(task, create, result, difference?): Case {
  return {
    task,
    peer,
    theirs: () => connectTrpc({ get: t.procedure.query(create) }).get.query(),
    ours: () => connect({ get: create }).get(),
    result,
    difference,
  };
}

class Account {
  id = 7;
  name = "Ada";
}

class Money {
  cents = 150;
  toJSON() {
    return "1.50";
  }
}

function createForm() {
  const form = new FormData();
  form.set("title", "Tea");
  form.set("photo", new File(["abc"], "a.jpg"));
  return form;
}

const describeForm = async (form) => `${form.get("title")}: ${await form.get("photo").text()}`;

export const cases: Case[] = [
  returning("Call a query", () => [{ id: 1, name: "Ada" }], [{ id: 1, name: "Ada" }]),
  returning("Return an instance of a class", () => new Account(), { id: 7, name: "Ada" }),
  returning("Return an instance with `toJSON()`", () => ({ price: new Money() }), {
    price: "1.50",
  }),
  returning("Return a URL", () => new URL("https://example.com/a"), "https://example.com/a"),
  returning("Return a date", () => new Date(0), "1970-01-01T00:00:00.000Z", {
    kind: "harmless",
    reason: "A `Date` arrives as a `Date`, and needs no transformer.",
    result: new Date(0),
  }),
  returning("Return an object that has a method", () => ({ id: 7, save() {} }), { id: 7 }),
  {
    task: "Call a mutation that returns nothing",
    peer,
    async theirs() {
      const names = [];
      const add = t.procedure.input(z.string()).mutation(({ input }) => void names.push(input));
      return { answer: await connectTrpc({ add }).add.mutate("Ada"), names };
    },
    async ours() {
      const names = [];
      return { answer: await connect({ add: (name) => void names.push(name) }).add("Ada"), names };
    },
    result: { answer: undefined, names: ["Ada"] },
  },
  {
    task: "Make several calls at once",
    peer,
    theirs() {
      const client = connectTrpc({ echo: echoing(z.number()) });
      return Promise.all([1, 2, 3].map((n) => client.echo.mutate(n)));
    },
    ours() {
      const api = connect({ echo });
      return Promise.all([1, 2, 3].map((n) => api.echo(n)));
    },
    result: [1, 2, 3],
  },
  {
    task: "Nest routers",
    peer,
    theirs: () =>
      connectTrpc({ admin: { users: { count: t.procedure.query(() => 2) } } })
        .admin.users.count.query(),
    ours() {
      const { fetch } = new RpcHandler({ services: { "admin.users": { count: () => 2 } } });
      return new HttpRpcClient(ENDPOINT, { fetch }).service("admin.users").count();
    },
    result: 2,
  },
  {
    task: "Trim an input, fill in its defaults and drop unknown fields",
    peer,
    theirs: () => connectTrpc({ add: echoing(User) }).add.mutate({ name: " Ada ", isAdmin: true }),
    ours: () =>
      connect({ add: echo }, { schemas: { add: User } }).add({ name: " Ada ", isAdmin: true }),
    result: { name: "Ada", role: "reader" },
  },
  {
    task: "Leave out an optional input",
    peer,
    theirs: () => connectTrpc({ list: echoing(z.number().default(20)) }).list.mutate(),
    ours: () => connect({ list: echo }, { schemas: { list: z.number().default(20) } }).list(),
    result: 20,
  },
  {
    task: "Show which field of an input is invalid",
    peer,
    async theirs() {
      const error = await catchError(connectTrpc({ add: echoing(User) }).add.mutate({ name: "" }));
      return JSON.parse(error.message).map(({ path }) => path.join("."));
    },
    async ours() {
      const api = connect({ add: echo }, { schemas: { add: User } });
      return (await catchError(api.add({ name: "" }))).issues.map(({ path }) => path);
    },
    result: ["name"],
  },
  {
    task: "Validate an input with an asynchronous check",
    peer,
    async theirs() {
      const Name = z.string().refine((name) => Promise.resolve(name !== "root"), "is taken");
      const { add } = connectTrpc({ add: echoing(Name) });
      const error = await catchError(add.mutate("root"));
      return { added: await add.mutate("ada"), isExplained: error.message.includes("is taken") };
    },
    async ours() {
      const Name = z.string().refine((name) => Promise.resolve(name !== "root"), "is taken");
      const api = connect({ add: echo }, { schemas: { add: Name } });
      const error = await catchError(api.add("root"));
      return { added: await api.add("ada"), isExplained: error.message.includes("is taken") };
    },
    result: { added: "ada", isExplained: true },
  },
  {
    task: "Validate an input with a function",
    peer,
    theirs: () => connectTrpc({ find: echoing((input) => Number(input)) }).find.mutate("7"),
    ours: () => connect({ find: echo }, { schemas: { find: ([id]) => [Number(id)] } }).find("7"),
    result: 7,
  },
  {
    task: "Strip a result's private fields with a schema",
    peer,
    theirs() {
      const me = t.procedure.output(User).query(() => ({ name: "Ada", hash: "x" }));
      return connectTrpc({ me }).me.query();
    },
    ours: () => connect({ me: () => User.parse({ name: "Ada", hash: "x" }) }).me(),
    result: { name: "Ada", role: "reader" },
  },
  {
    task: "Send a `FormData`",
    peer,
    theirs() {
      const add = t.procedure.input(z.instanceof(FormData))
        .mutation(({ input }) => describeForm(input));
      return connectTrpc({ add }, { link: httpLink }).add.mutate(createForm());
    },
    ours: () => connect({ add: describeForm }).add(createForm()),
    result: "Tea: abc",
  },
  {
    task: "Upload a file",
    peer,
    theirs() {
      const add = t.procedure.input(z.instanceof(ReadableStream))
        .mutation(({ input }) => new Response(input).text());
      const client = { headers: { "content-type": "application/octet-stream" } };
      return connectTrpc({ add }, { link: httpLink, client }).add.mutate(new File(["abc"], "a"));
    },
    ours: () => connect({ add: (file) => file.text() }).add(new File(["abc"], "a")),
    result: "abc",
  },
  {
    task: "Call a procedure with curl or plain `fetch()`",
    peer,
    async theirs() {
      const fetch = createTrpcFetch({ count: t.procedure.query(() => 2) });
      return (await (await fetch(`${ENDPOINT}/count`)).json()).result.data;
    },
    result: 2,
    difference: {
      kind: "missing",
      reason: "Only this package's clients speak the format. Give other callers a route of `web`.",
    },
  },
  {
    task: "Send several calls in one request",
    peer,
    async theirs() {
      let requests = 0;
      const server = { createContext: () => ({ request: ++requests }) };
      const client = connectTrpc({ echo: echoing(z.number()) }, { server });
      await Promise.all([client.echo.mutate(1), client.echo.mutate(2)]);
      return { requests };
    },
    async ours() {
      let requests = 0;
      const respond = acceptBatches(new RpcHandler({ services: { Api: { echo } } }));
      const fetch = (request) => {
        requests++;
        return respond(request);
      };
      const api = new HttpRpcClient(ENDPOINT, { fetch, batch: true }).service("Api");
      await Promise.all([api.echo(1), api.echo(2)]);
      return { requests };
    },
    result: { requests: 1 },
  },
];
