import { AsyncLocalStorage } from "node:async_hooks";
import { assertEquals } from "@std/assert";
import { bindContext, captureContext } from "./async_context.ts";

Deno.test("`bindContext()` calls with the stores of the binder, also after an await", async () => {
  const user = new AsyncLocalStorage<string>();
  const greet = async (word: string) => `${await word} ${user.getStore()}`;
  const asAda = user.run("ada", () => bindContext(greet));
  const asNobody = bindContext(greet);

  assertEquals(await user.run("bob", () => asAda("hello")), "hello ada");
  assertEquals(await user.run("bob", () => asNobody("hello")), "hello undefined");
});

Deno.test("`enterWith()` in a captured context reaches neither the caller nor a later run", () => {
  const user = new AsyncLocalStorage<string>();
  const context = user.run("server", captureContext);

  context.run(() => user.enterWith("ada"));

  assertEquals(user.getStore(), undefined);
  assertEquals(context.run(() => user.getStore()), "server");
});
