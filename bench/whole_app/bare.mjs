/**
 * The floor of `../whole_app.ts`: a socket and our driver, without HTTP's rules, schemas or a query
 * builder. It takes each read for one request.
 */
import { PostgresPool } from "@groundwork/std/orm/postgres";
import { Buffer } from "node:buffer";
import { createServer } from "node:net";
import process from "node:process";

const pool = new PostgresPool(process.env.DATABASE_URL);

async function respond(request) {
  if (request.startsWith("GET")) {
    const { rows } = await pool.query("SELECT id, title, tags FROM notes ORDER BY id LIMIT 20");
    return ["200 OK", JSON.stringify(rows)];
  }

  const { title, tags } = JSON.parse(request.slice(request.indexOf("\r\n\r\n")));
  const { rows } = await pool.query(
    "INSERT INTO notes (title, tags) VALUES ($1, $2::text::jsonb) RETURNING id, title, tags",
    [title, JSON.stringify(tags)],
  );
  return ["201 Created", JSON.stringify(rows[0])];
}

const server = createServer({ noDelay: true }, (socket) => {
  socket.on("error", () => socket.destroy());
  socket.on("data", async (bytes) => {
    const [status, body] = await respond(bytes.toString());
    socket.write(`HTTP/1.1 ${status}\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`);
  });
});
server.listen(0, "127.0.0.1", () => console.log(String(server.address().port)));
