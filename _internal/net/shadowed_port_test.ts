import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../testing/permissions.ts";
import { closeStream } from "./byte_stream.ts";
import { startOnFreePort } from "./free_port.ts";
import { listen } from "./listen.ts";
import { ListenError } from "./listen_error.ts";

ifAllowed.test("on macOS, a port that answers counts as taken although it can be bound (Deno)", async () => {
  const holder = await listen({}, closeStream);
  const build = Object.getOwnPropertyDescriptor(Deno, "build")!;
  Object.defineProperty(Deno, "build", { ...build, value: { ...Deno.build, os: "darwin" } });
  // There, binding the loopback address succeeds beside a server on the wildcard address.
  const bind = (port: number) => port;
  try {
    const taken = startOnFreePort(holder.port, bind, { tries: 1 });
    assertEquals((await assertRejects(() => taken, ListenError)).code, "in_use");
  } finally {
    Object.defineProperty(Deno, "build", build);
    await holder.close();
  }
});
