-- generated v1: for postgres
-- declares rules v1: ["account","not null (userId)","not null (providerId)","not null (accountId)","not null (createdAt)","not null (updatedAt)","primary key","unique (providerId, accountId)","foreign key (userId)","index account_userId_index","index account_userId_index = a58d67b7"]
-- declares rules v1: ["invitation","not null (organizationId)","not null (inviterId)","not null (email)","not null (status)","not null (expiresAt)","not null (createdAt)","primary key","foreign key (organizationId)","foreign key (inviterId)","index invitation_organizationId_index","index invitation_email_index","index invitation_organizationId_index = ed07a2ed","index invitation_email_index = 4f20d51d"]
-- declares rules v1: ["groundwork_jobs","not null (format)","not null (priority)","not null (run_at)","not null (failures)","default (failures) f4dbdf21","not null (crashes)","default (crashes) f4dbdf21","not null (is_suspect)","default (is_suspect) f4dbdf21","not null (bypasses_policies)","default (bypasses_policies) f4dbdf21","not null (name)","not null (state)","not null (role)","default (role) 3e1615f1","not null (tenant)","default (tenant) 3e1615f1","not null (settings)","default (settings) 7b9e7dfa","not null (errors)","default (errors) 3e1615f1","not null (version)","default (version) f4dbdf21","not null (group)","default (group) 3e1615f1","not null (is_replaced)","default (is_replaced) f4dbdf21","check groundwork_jobs_format","primary key","index groundwork_jobs_due","index groundwork_jobs_wake","index groundwork_jobs_key","check groundwork_jobs_format = e88b2c08","index groundwork_jobs_due = 1a6422f3","index groundwork_jobs_wake = 8e43c918","index groundwork_jobs_key = c1e95262"]
-- declares rules v1: ["groundwork_job_types","not null (format)","not null (schedule)","not null (fired_at)","not null (is_paused)","default (is_paused) f4dbdf21","not null (starts)","default (starts) 7b9e7dfa","check groundwork_job_types_format","primary key","check groundwork_job_types_format = e88b2c08"]
-- declares rules v1: ["member","not null (organizationId)","not null (userId)","not null (role)","not null (createdAt)","primary key","unique (organizationId, userId)","foreign key (organizationId)","foreign key (userId)","index member_userId_index","index member_userId_index = a58d67b7"]
-- declares rules v1: ["messages","not null (organizationId)","not null (userId)","not null (body)","not null (token)","primary key","unique (token, body)","foreign key (organizationId)","foreign key (userId)","index messages_organizationId_id_index","index messages_organizationId_id_index = 505167d5"]
-- declares rules v1: ["organization","not null (name)","not null (slug)","not null (createdAt)","primary key","unique (slug)"]
-- declares rules v1: ["profiles","not null (isAvailable)","not null (skills)","primary key","unique (nickname)","foreign key (userId)"]
-- declares rules v1: ["session","not null (userId)","not null (token)","not null (expiresAt)","not null (createdAt)","not null (updatedAt)","primary key","unique (token)","foreign key (userId)","index session_userId_index","index session_userId_index = a58d67b7"]
-- declares rules v1: ["user","not null (name)","not null (email)","not null (emailVerified)","not null (createdAt)","not null (updatedAt)","primary key","unique (email)"]
-- declares rules v1: ["verification","not null (identifier)","not null (value)","not null (expiresAt)","not null (createdAt)","not null (updatedAt)","primary key","index verification_identifier_index","index verification_identifier_index = 8be3f668"]
CREATE TABLE "account" (
  "id" text NOT NULL,
  "userId" text NOT NULL,
  "providerId" text NOT NULL,
  "accountId" text NOT NULL,
  "password" text,
  "scope" text,
  "idToken" text,
  "accessToken" text,
  "accessTokenExpiresAt" timestamp(3) with time zone,
  "refreshToken" text,
  "refreshTokenExpiresAt" timestamp(3) with time zone,
  "createdAt" timestamp(3) with time zone NOT NULL,
  "updatedAt" timestamp(3) with time zone NOT NULL
);

CREATE TABLE "invitation" (
  "id" text NOT NULL,
  "organizationId" text NOT NULL,
  "inviterId" text NOT NULL,
  "email" text NOT NULL,
  "role" text,
  "status" text NOT NULL,
  "expiresAt" timestamp(3) with time zone NOT NULL,
  "createdAt" timestamp(3) with time zone NOT NULL
);

CREATE TABLE "groundwork_jobs" (
  "id" uuid NOT NULL,
  "format" bigint NOT NULL,
  "priority" bigint NOT NULL,
  "run_at" bigint NOT NULL,
  "wake_at" bigint,
  "failures" bigint DEFAULT 0 NOT NULL,
  "crashes" bigint DEFAULT 0 NOT NULL,
  "is_suspect" bigint DEFAULT 0 NOT NULL,
  "bypasses_policies" bigint DEFAULT 0 NOT NULL,
  "lease" uuid,
  "name" text NOT NULL,
  "state" text NOT NULL,
  "key" text,
  "role" text DEFAULT ''::text NOT NULL,
  "tenant" text DEFAULT ''::text NOT NULL,
  "settings" text DEFAULT '{}'::text NOT NULL,
  "trace" text,
  "input" text,
  "errors" text DEFAULT ''::text NOT NULL,
  "shape" text,
  "types" text,
  "version" bigint DEFAULT 0 NOT NULL,
  "group" text DEFAULT ''::text NOT NULL,
  "is_replaced" bigint DEFAULT 0 NOT NULL,
  "sole_lease" uuid,
  "cron" text,
  "last_job" uuid
);

CREATE TABLE "groundwork_job_types" (
  "name" text NOT NULL,
  "format" bigint NOT NULL,
  "schedule" text NOT NULL,
  "fired_at" bigint NOT NULL,
  "last_job" uuid,
  "is_paused" bigint DEFAULT 0 NOT NULL,
  "starts" text DEFAULT '{}'::text NOT NULL
);

CREATE TABLE "member" (
  "id" text NOT NULL,
  "organizationId" text NOT NULL,
  "userId" text NOT NULL,
  "role" text NOT NULL,
  "createdAt" timestamp(3) with time zone NOT NULL
);

CREATE TABLE "messages" (
  "id" bigint GENERATED BY DEFAULT AS IDENTITY NOT NULL,
  "organizationId" text NOT NULL,
  "userId" text NOT NULL,
  "body" text NOT NULL,
  "fileName" text,
  "fileKey" text,
  "token" text NOT NULL
);

CREATE TABLE "organization" (
  "id" text NOT NULL,
  "name" text NOT NULL,
  "slug" text NOT NULL,
  "logo" text,
  "metadata" text,
  "createdAt" timestamp(3) with time zone NOT NULL
);

CREATE TABLE "profiles" (
  "userId" text NOT NULL,
  "nickname" text,
  "about" text,
  "isAvailable" boolean NOT NULL,
  "skills" jsonb NOT NULL
);

CREATE TABLE "session" (
  "id" text NOT NULL,
  "userId" text NOT NULL,
  "token" text NOT NULL,
  "ipAddress" text,
  "userAgent" text,
  "activeOrganizationId" text,
  "expiresAt" timestamp(3) with time zone NOT NULL,
  "createdAt" timestamp(3) with time zone NOT NULL,
  "updatedAt" timestamp(3) with time zone NOT NULL
);

CREATE TABLE "user" (
  "id" text NOT NULL,
  "name" text NOT NULL,
  "email" text NOT NULL,
  "emailVerified" boolean NOT NULL,
  "image" text,
  "createdAt" timestamp(3) with time zone NOT NULL,
  "updatedAt" timestamp(3) with time zone NOT NULL
);

CREATE TABLE "verification" (
  "id" text NOT NULL,
  "identifier" text NOT NULL,
  "value" text NOT NULL,
  "expiresAt" timestamp(3) with time zone NOT NULL,
  "createdAt" timestamp(3) with time zone NOT NULL,
  "updatedAt" timestamp(3) with time zone NOT NULL
);

ALTER TABLE "account" ADD PRIMARY KEY (id);

ALTER TABLE "account" ADD UNIQUE ("providerId", "accountId");

CREATE INDEX "account_userId_index" ON account USING btree ("userId");

ALTER TABLE "invitation" ADD PRIMARY KEY (id);

CREATE INDEX "invitation_organizationId_index" ON invitation USING btree ("organizationId");

CREATE INDEX invitation_email_index ON invitation USING btree (email);

ALTER TABLE "groundwork_jobs" ADD CONSTRAINT "groundwork_jobs_format" CHECK (((format >= 1) AND (format <= 2)));

ALTER TABLE "groundwork_jobs" ADD PRIMARY KEY (id);

CREATE INDEX groundwork_jobs_due ON groundwork_jobs USING btree (name, priority DESC, run_at, id) WHERE state = 'ready'::text;

CREATE INDEX groundwork_jobs_wake ON groundwork_jobs USING btree (state, wake_at) WHERE wake_at IS NOT NULL;

CREATE UNIQUE INDEX groundwork_jobs_key ON groundwork_jobs USING btree (name, key, role, settings) WHERE key IS NOT NULL AND state <> 'failed'::text AND state <> 'cancelled'::text AND state <> 'cancelling'::text;

ALTER TABLE "groundwork_job_types" ADD CONSTRAINT "groundwork_job_types_format" CHECK (((format >= 1) AND (format <= 2)));

ALTER TABLE "groundwork_job_types" ADD PRIMARY KEY (name);

ALTER TABLE "member" ADD PRIMARY KEY (id);

ALTER TABLE "member" ADD UNIQUE ("organizationId", "userId");

CREATE INDEX "member_userId_index" ON member USING btree ("userId");

ALTER TABLE "messages" ADD PRIMARY KEY (id);

ALTER TABLE "messages" ADD UNIQUE (token, body);

CREATE INDEX "messages_organizationId_id_index" ON messages USING btree ("organizationId", id);

ALTER TABLE "organization" ADD PRIMARY KEY (id);

ALTER TABLE "organization" ADD UNIQUE (slug);

ALTER TABLE "profiles" ADD PRIMARY KEY ("userId");

ALTER TABLE "profiles" ADD UNIQUE (nickname);

ALTER TABLE "session" ADD PRIMARY KEY (id);

ALTER TABLE "session" ADD UNIQUE (token);

CREATE INDEX "session_userId_index" ON session USING btree ("userId");

ALTER TABLE "user" ADD PRIMARY KEY (id);

ALTER TABLE "user" ADD UNIQUE (email);

ALTER TABLE "verification" ADD PRIMARY KEY (id);

CREATE INDEX verification_identifier_index ON verification USING btree (identifier);

ALTER TABLE "account" ADD FOREIGN KEY ("userId") REFERENCES "user"(id) ON DELETE CASCADE;

ALTER TABLE "invitation" ADD FOREIGN KEY ("organizationId") REFERENCES organization(id) ON DELETE CASCADE;

ALTER TABLE "invitation" ADD FOREIGN KEY ("inviterId") REFERENCES "user"(id) ON DELETE CASCADE;

ALTER TABLE "member" ADD FOREIGN KEY ("organizationId") REFERENCES organization(id) ON DELETE CASCADE;

ALTER TABLE "member" ADD FOREIGN KEY ("userId") REFERENCES "user"(id) ON DELETE CASCADE;

ALTER TABLE "messages" ADD FOREIGN KEY ("organizationId") REFERENCES organization(id) ON DELETE CASCADE;

ALTER TABLE "messages" ADD FOREIGN KEY ("userId") REFERENCES "user"(id) ON DELETE CASCADE;

ALTER TABLE "profiles" ADD FOREIGN KEY ("userId") REFERENCES "user"(id) ON DELETE CASCADE;

ALTER TABLE "session" ADD FOREIGN KEY ("userId") REFERENCES "user"(id) ON DELETE CASCADE;
