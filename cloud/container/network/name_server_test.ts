import { assertEquals } from "@std/assert";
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
