-- loses: table account
-- loses: table invitation
-- loses: table groundwork_jobs
-- loses: table groundwork_job_types
-- loses: table member
-- loses: table messages
-- loses: table organization
-- loses: table profiles
-- loses: table session
-- loses: table user
-- loses: table verification
ALTER TABLE "account" DROP CONSTRAINT "account_userId_fkey";

ALTER TABLE "invitation" DROP CONSTRAINT "invitation_organizationId_fkey";

ALTER TABLE "invitation" DROP CONSTRAINT "invitation_inviterId_fkey";

ALTER TABLE "member" DROP CONSTRAINT "member_organizationId_fkey";

ALTER TABLE "member" DROP CONSTRAINT "member_userId_fkey";

ALTER TABLE "messages" DROP CONSTRAINT "messages_organizationId_fkey";

ALTER TABLE "messages" DROP CONSTRAINT "messages_userId_fkey";

ALTER TABLE "profiles" DROP CONSTRAINT "profiles_userId_fkey";

ALTER TABLE "session" DROP CONSTRAINT "session_userId_fkey";

DROP TABLE "account";

DROP TABLE "invitation";

DROP TABLE "groundwork_jobs";

DROP TABLE "groundwork_job_types";

DROP TABLE "member";

DROP TABLE "messages";

DROP TABLE "organization";

DROP TABLE "profiles";

DROP TABLE "session";

DROP TABLE "user";

DROP TABLE "verification";
