import type { JobQueue } from "@groundwork/std/orm/jobs";
import { createTransport } from "nodemailer";
import { z } from "zod";
import { requireEnv } from "./env.ts";

/** Defines the job that sends a mail. It is retried while the mail server is down. */
export function defineMail(jobs: JobQueue) {
  const transport = createTransport(requireEnv("SMTP_URL"), { from: requireEnv("MAIL_FROM") });
  return jobs.define("send_mail", {
    input: z.object({ to: z.string(), subject: z.string(), text: z.string() }),
    run: (mail) => transport.sendMail(mail),
  });
}
