import { asPgPool, type PostgresPool } from "@groundwork/std/orm/postgres";
import { betterAuth } from "better-auth";
import { genericOAuth, organization } from "better-auth/plugins";
import { requireEnv } from "./env.ts";

export type Auth = ReturnType<typeof createAuth>;
type Send = (to: string, subject: string, text: string) => Promise<void>;

function createProvider(issuer: string) {
  return genericOAuth({
    config: [{
      providerId: "oidc",
      discoveryUrl: `${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`,
      clientId: requireEnv("OIDC_CLIENT_ID"),
      clientSecret: requireEnv("OIDC_CLIENT_SECRET"),
      scopes: ["openid", "email", "profile"],
      requireIdTokenVerification: true,
      // With an unverified address, anyone could claim an account before its owner signs up.
      mapProfileToUser: ({ name, email, emailVerified }) =>
        emailVerified && email ? { name: name || email } : { email: null },
    }],
  });
}

/** Sets up Better Auth on the application's pool. Its tables are in `tables.ts`. */
export function createAuth(pool: PostgresPool, baseURL: string, send: Send) {
  const issuer = Deno.env.get("OIDC_ISSUER");
  const organizations = organization({
    sendInvitationEmail: ({ id, email, organization: { name } }) =>
      send(email, `Join ${name}`, `Log in or sign up, then open ${baseURL}/join?id=${id}`),
  });

  return betterAuth({
    baseURL,
    database: asPgPool(pool),
    secret: requireEnv("AUTH_SECRET"),
    telemetry: { enabled: false },
    rateLimit: { enabled: false }, // it cannot see the client's address, so accounts.tsx has one
    onAPIError: { errorURL: "/login" },
    plugins: [organizations, ...issuer ? [createProvider(issuer)] : []],
    emailAndPassword: {
      enabled: true,
      requireEmailVerification: true,
      revokeSessionsOnPasswordReset: true,
      sendResetPassword: ({ user, token }) =>
        send(user.email, "Reset your password", `Open ${baseURL}/reset?token=${token}`),
    },
    emailVerification: {
      sendOnSignIn: true,
      sendVerificationEmail: ({ user, url }) =>
        send(user.email, "Verify your address", `If it was you who signed up, open ${url}`),
    },
  });
}
