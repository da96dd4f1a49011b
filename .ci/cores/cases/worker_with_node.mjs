/** The cases as a Cloudflare Worker with `nodejs_compat`, which reaches PostgreSQL by Hyperdrive. */
import { POSTGRES_CASES } from "./postgres.mjs";
import { runCases } from "./table.mjs";

export default {
  async fetch(request, env) {
    const peer = new URL(request.url).searchParams.get("peer");
    const database = { cases: POSTGRES_CASES, url: env.HYPERDRIVE.connectionString };
    return Response.json(await runCases(peer, database));
  },
};
