// @ts-nocheck Some calls are wrong on purpose.
import { assertEquals, assertRejects } from "@std/assert";
import { z } from "npm:zod@4.6.7";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RpcClient, RpcError, RpcServer } from "../mod.ts";

interface User {
  name: string;
  role: "admin" | "guest";
  age?: number;
  tags: readonly string[];
}

class Users {
  since(date: Date): number {
    return date.getTime();
  }
  add(user: User): string {
    return user.name;
  }
  page(offset: number, limit = 10): number {
    return offset + limit;
  }
  echo<Value>(value: Value): Value {
    return value;
  }
  find(id: number): string;
  find(name: string): string;
  find(key: number | string): string {
    return this.format(String(key));
  }
  private format(text: string): string {
    return text;
  }
}

const users = new Users();
const user = z.object({
  name: z.string(),
  role: z.enum(["admin", "guest"]),
  age: z.number().optional(),
  tags: z.array(z.string()),
});

ifAllowed.test("`register()` takes every schema that fits its method", async () => {
  await using server = new RpcServer();
  const list = [z.number(), z.number().optional()];
  const handWritten = {
    "~standard": { version: 1, vendor: "own", validate: (value: unknown) => ({ value }) },
  } as const;

  server
    .register("A", users, { schemas: { since: z.iso.date().transform((text) => new Date(text)) } })
    .register("B", users, { schemas: { add: user, page: [z.number()], echo: z.string() } })
    .register("C", users, { schemas: { add: user.extend({ role: z.string(), more: z.date() }) } })
    .register("D", users, { schemas: { add: user.extend({ tags: z.unknown(), age: z.number() }) } })
    .register("E", users, { schemas: { page: list, since: z.unknown(), add: handWritten } })
    .register("F", users, { schemas: { find: z.number(), format: z.string() } })
    .register("G", users, { schemas: { page: ([offset]) => [Number(offset)], add: (all) => all } })
    .register("H", users, { schemas: { since: ([at]) => Promise.resolve([z.date().parse(at)]) } })
    .register("I", users as object, { methods: ["since"], schemas: { since: z.date() } })
    .register("J", { now: () => 1 }, { schemas: { now: [] } });

  await using client = await RpcClient.connect(server);
  assertEquals(await client.call("A.since", ["1970-01-02"]), 86_400_000);
  const error = await assertRejects(() => client.call("B.add", [{ tags: [1] }]), RpcError);
  assertEquals(error.issues?.map(({ path }) => path), ["name", "role", "tags.0"]);
});

ifAllowed.test("`register()` passes on what a schema of another type returns", async () => {
  await using server = new RpcServer({ mapError: ({ message }) => new Error(message) });
  server.register("A", users, { schemas: { since: z.string() } });

  await using client = await RpcClient.connect(server);
  await assertRejects(() => client.call("A.since", ["today"]), Error, "getTime");
});
