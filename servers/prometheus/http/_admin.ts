/** The endpoints that delete, copy and reload. They exist only with the option `admin`. */
import { join } from "@std/path";
import { messageOf } from "../../../_internal/message_of.ts";
import { Failure } from "../../../web/api/internal.ts";
import { badData, badParameter, type Call } from "../../series/http/internal.ts";
import type { Context } from "./_context.ts";

export async function deleteSeries(call: Call, { db }: Context): Promise<Response> {
  const parameters = await call.parameters();
  parameters.allowOnly("match[]", "start", "end");
  // An unset variable in a script must not widen the period to all time.
  for (const name of ["start", "end"]) {
    if (parameters.all(name).includes("")) throw badParameter(name, "it is empty");
  }
  await db.delete(parameters.matches(true), parameters.range());
  return new Response(null, { status: 204 });
}

export async function cleanTombstones(_: Call, { db }: Context): Promise<Response> {
  await db.compact();
  return new Response(null, { status: 204 });
}

export async function snapshot(call: Call, { db, clock }: Context): Promise<Response> {
  if ((await call.parameters()).flag("skip_head")) {
    throw badParameter("skip_head", "a snapshot always has the recent samples too");
  }
  if (db.path === undefined) throw badData("a database in memory has no folder for snapshots");
  const time = new Date(clock.now()).toISOString().replace(/[-:]|\.\d+/g, "");
  const name = `${time}-${crypto.randomUUID().replaceAll("-", "").slice(-16)}`;
  await db.snapshot(join(db.path, "snapshots", name));
  return call.data({ name });
}

export async function reload(_: Call, { monitor }: Context): Promise<Response> {
  if (!monitor) throw badData("this server has no configuration to reload");
  try {
    await monitor.reload();
  } catch (error) {
    throw new Failure(500, "internal", `failed to reload config: ${messageOf(error)}`);
  }
  return new Response(null);
}
