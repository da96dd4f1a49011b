import { assertEquals } from "@std/assert";
import { checkServiceConfig } from "./service_config.ts";

Deno.test("A service config may have numbers as strings, as JSON of Protocol Buffers may", () => {
  const text = '{ "methodConfig": [{ "name": [{}], "maxRequestMessageBytes": "1024" }] }';
  assertEquals(checkServiceConfig(text, false).methodConfig?.[0]?.maxRequestMessageBytes, 1_024);
});
