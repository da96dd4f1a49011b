/** Prints where its three servers listen, and the response at the port or socket in its argument. */
import { serve } from "../server/mod.ts";

const respond = (text: string) => () => new Response(text);
await using fixed = serve({ port: 0, fixedAddress: true }, respond("fixed"));
await using first = serve({ port: 0 }, respond("first"));
await using second = serve({ port: 0 }, respond("second"));

const place = Deno.args[0]!;
const connection = place.startsWith("/")
  ? await Deno.connect({ transport: "unix", path: place })
  : await Deno.connect({ hostname: "127.0.0.1", port: Number(place) });
await connection.write(new TextEncoder().encode("GET / HTTP/1.0\r\n\r\n"));
const response = await new Response(connection.readable).text();

const hostnames = [fixed, first, second].map(({ hostname }) => hostname);
console.log(JSON.stringify([...hostnames, response.split("\r\n").at(-1)]));
