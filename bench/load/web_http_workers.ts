/**
 * One thread against two under wrk, with a handler that computes for 2 ms: with less work wrk itself
 * takes the second core. The subjects take turns; the best round counts.
 */
import { printRow, startSubject, wrk } from "./_load.ts";

const ROUNDS = 5;

const servers = [
  await startSubject("_http_workers_server.ts", "1"),
  await startSubject("_http_workers_server.ts", "2"),
];
try {
  const best = [0, 0];
  for (let round = 0; round < ROUNDS; round++) {
    for (const [index, { port }] of servers.entries()) {
      const rate = await wrk(`http://127.0.0.1:${port}/`, { connections: 32, seconds: 2 });
      best[index] = Math.max(best[index]!, rate);
    }
  }
  printRow("HTTP/1.1, 2 ms of work a request", best[1]!, "one thread", best[0]!);
} finally {
  for (const server of servers) await server.stop();
}
