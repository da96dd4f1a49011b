/** The users' profiles, and the schema of the form that edits one. */
import { type Database, eq } from "@groundwork/std/orm";
import { z } from "zod";
import { profiles } from "./tables.ts";

export const MAX_ABOUT_LENGTH = 500;

const Skill = z.object({
  name: z.string().trim().min(1, "is required").max(40, "has more than 40 characters"),
  years: z.number("must be a number from 0 to 80").min(0).max(80),
});

export const Profile = z.object({
  nickname: z.string().max(20, "has more than 20 characters").nullable(),
  about: z.string().max(MAX_ABOUT_LENGTH, `has more than ${MAX_ABOUT_LENGTH} characters`)
    .nullable(),
  isAvailable: z.boolean(),
  skills: z.array(Skill).max(10, "You can list up to 10 skills"),
});
export type Profile = z.infer<typeof Profile>;

export function findProfile(db: Database, userId: string): Promise<Profile | undefined> {
  return db.select().from(profiles).where(eq(profiles.userId, userId)).first();
}

export async function saveProfile(db: Database, userId: string, profile: Profile): Promise<void> {
  await db.insert(profiles).values({ ...profile, userId })
    .onConflict({ columns: [profiles.userId], set: profile }).run();
}
