import { assertEquals } from "@std/assert";
import { suggestOption } from "./similar_option.ts";

const KNOWN = ["--port", "--s3-port", "--etcd-port", "--grpc-port", "--mail-port", "--delay"];

Deno.test("suggestOption() does not lead from one service's option to another's", () => {
  for (const option of ["--sql-port", "--smtp-port", "--amqp-port", "--minio-port", "--cert"]) {
    assertEquals(suggestOption(option, KNOWN), "", option);
  }
});

Deno.test("suggestOption() finds a misspelt word, and an option with a word less", () => {
  const cases = [["--prot", "--port"], ["--ectd-port", "--etcd-port"], ["--delay-ms", "--delay"]];
  for (const [option, meant] of cases) {
    assertEquals(suggestOption(option!, KNOWN), ` Did you mean "${meant}"?`);
  }
});
