/** The schemas that `register()` must accept or refuse for a method. Nothing here runs. */
import { z } from "npm:zod@4.6.7";
import { RpcHandler } from "../../rpc/http/mod.ts";
import type { RegisterOptions, RpcServer } from "../../rpc/mod.ts";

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
  offer(server: RpcServer): void {
    server.register("Users", this, { schemas: { since: z.date() } });
  }
}

const users = new Users();
const user = z.object({
  name: z.string(),
  role: z.enum(["admin", "guest"]),
  age: z.number().optional(),
  tags: z.array(z.string()),
});

function offerAny<Service extends object>(
  server: RpcServer,
  service: Service,
  options: RegisterOptions,
): void {
  server.register("Any", service, options);
  server.register("Any", service);
}

function offerSome<Service extends Users>(server: RpcServer, service: Service): void {
  server.register("Some", service, { schemas: { since: z.date() } });
}

export function fittingSchemasPass(server: RpcServer): void {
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
  users.offer(server);
  offerAny(server, users, { schemas: { since: z.date() } });
  offerSome(server, users);
}

export function otherSchemasAreRefused(server: RpcServer): void {
  // @ts-expect-error: a string is not a `Date`
  server.register("A", users, { schemas: { since: z.string() } });
  // @ts-expect-error: the name is not a number
  server.register("B", users, { schemas: { add: user.extend({ name: z.number() }) } });
  // @ts-expect-error: the second argument is not a string
  server.register("C", users, { schemas: { page: [z.number(), z.string()] } });
  // @ts-expect-error: the function returns a string
  server.register("D", users, { schemas: { since: ([at]) => [String(at)] } });
  // @ts-expect-error: the method needs an argument
  server.register("E", users, { schemas: { since: [] } });
  // @ts-expect-error: a handler checks the same
  new RpcHandler().register("F", users, { schemas: { since: z.string() } });
}
