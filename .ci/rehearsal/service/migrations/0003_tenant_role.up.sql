DO $$ BEGIN CREATE ROLE tenant_user; EXCEPTION WHEN duplicate_object THEN NULL; END $$;
GRANT tenant_user TO CURRENT_USER;
GRANT SELECT, INSERT, UPDATE, DELETE ON tickets TO tenant_user;
GRANT SELECT ON open_tickets TO tenant_user;
