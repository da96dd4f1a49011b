import { decodeMessagePack, encodeMessagePack } from "./message_pack.ts";

const users = Array.from(
  { length: 20 },
  (_, id) => ({ id, name: `user ${id}`, score: id / 3, tags: ["new", "paying"] }),
);
const bytes = encodeMessagePack(users);

Deno.bench("`encodeMessagePack()` writes 20 objects", () => {
  encodeMessagePack(users);
});

Deno.bench("`decodeMessagePack()` reads 20 objects", () => {
  decodeMessagePack(bytes);
});
