/** Leaves a pool open. Its connection would stay for ten minutes. */
import { PostgresPool } from "../wire/pool.ts";

const pool = new PostgresPool(Deno.args[0]!, { idleTimeoutMs: 600_000 });
await pool.query("SELECT 1");

// By now the connection has let go of the process, and the next query must hold it again.
await new Promise((resolve) => setTimeout(resolve, 2_500));
const { rows } = await pool.query("SELECT 'done' AS state FROM pg_sleep(0.1)");
console.log(rows[0]!.state);
