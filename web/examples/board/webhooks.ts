import type { JobQueue } from "@groundwork/std/orm/jobs";
import { Webhook } from "standardwebhooks";
import { z } from "zod";
import { requireEnv } from "./env.ts";

/** Defines the job that posts a signed event to `WEBHOOK_URL`, if the operator has set it. */
export function defineWebhook(jobs: JobQueue) {
  const url = Deno.env.get("WEBHOOK_URL");
  if (!url) return undefined;

  const signer = new Webhook(requireEnv("WEBHOOK_SECRET"));
  return jobs.define("send_webhook", {
    input: z.object({ type: z.string(), timestamp: z.date(), data: z.json() }),
    timeoutMs: 15_000,
    async run(event, { id, signal }) {
      const body = JSON.stringify(event);
      const now = new Date();
      const headers = {
        "content-type": "application/json",
        "webhook-id": id, // the same in each attempt, so the receiver can drop duplicates
        "webhook-timestamp": String(Math.floor(now.getTime() / 1_000)),
        "webhook-signature": signer.sign(id, now, body),
      };

      const reply = await fetch(url, { method: "POST", body, headers, signal, redirect: "error" });
      await reply.body?.cancel();
      if (!reply.ok) throw new Error(`The webhook's receiver responded with ${reply.status}`);
    },
  });
}
