import { concat } from "@std/bytes";
import { encodeRequest, RequestParser } from "./resp.ts";

const pipeline = concat(
  Array.from({ length: 100 }, (_, index) => encodeRequest(["SET", `user:${index}`, "Ada"])),
);
const parser = new RequestParser();

Deno.bench("`RequestParser` reads a pipeline of 100 commands", () => {
  parser.feed(pipeline);
  while (parser.next() !== null);
});
