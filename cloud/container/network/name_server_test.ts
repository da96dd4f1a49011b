import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { Socket } from "node:dgram";
import { replace } from "../_test_kernel.ts";
import { answer } from "./name_server.ts";

const A = 1;
const AAAA = 28;
const zone = { lookUp: (name: string) => name === "db" ? ["10.0.0.2"] : [], upstreams: () => [] };

Deno.test("A container's DNS server gives its neighbours' IPv4 addresses, and fails for others", async () => {
  const record = [0xc0, 12, 0, A, 0, 1, 0, 0, 0, 10, 0, 4, 10, 0, 0, 2];
  const cases = [["DB", A, 0, record], ["db", AAAA, 0, []], ["xy", A, 2, []]] as const;
  for (const [name, type, code, records] of cases) {
    const question = [2, ...new TextEncoder().encode(name), 0, 0, type, 0, 1];
    const query = Uint8Array.of(7, 9, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...question);
    const reply = [...(await answer(query, zone))!];
    assertEquals([reply[0], reply[1], reply[3], reply[7]], [
      7,
      9,
      0x80 | code,
      records.length / 16,
    ]);
    assertEquals(reply.slice(12), [...question, ...records]);
  }
  assertEquals(await answer(new Uint8Array(5), zone), undefined);
});

Deno.test("A container's DNS server passes on only the reply of the server that it has asked", async () => {
  using stack = new DisposableStack();
  const query = Uint8Array.of(7, 9, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1, 97, 0, 0, A, 0, 1);
  // Nothing is sent: the first server fails, and the second's reply comes after four stray ones.
  replace(
    stack,
    Socket.prototype,
    "send",
    function (this: Socket, _: unknown, port: number, address: string) {
      if (address === "192.0.2.1") return this.emit("error", new Error());
      this.emit("message", Uint8Array.of(7, 9, 1), { address, port: port + 1 });
      this.emit("message", Uint8Array.of(7, 9, 2), { address: "192.0.2.9", port });
      for (const reply of [[8, 9, 3], [7, 8, 4], [7, 9, 5]]) {
        this.emit(
          "message",
          Uint8Array.from(reply),
          { address, port },
        );
      }
    },
  );
  const reply = await answer(query, { ...zone, upstreams: () => ["192.0.2.1", "192.0.2.2"] });
  assertEquals(reply, Uint8Array.of(7, 9, 5));
});
