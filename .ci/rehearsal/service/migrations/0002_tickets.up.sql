-- declares guard: ["open_tickets","security_invoker"]
-- declares guard: ["tickets","row-level security"]
-- declares guard: ["tickets","policy own_rows"]
CREATE TABLE "tickets" (
  "tenant" character varying(20) COLLATE "C" DEFAULT NULLIF(current_setting('app.tenant'::text, true), ''::text) NOT NULL,
  "id" text COLLATE "C" NOT NULL,
  "title" text COLLATE "C" NOT NULL,
  "isOpen" boolean DEFAULT true NOT NULL
);

ALTER TABLE "tickets" ADD PRIMARY KEY (tenant, id);

-- declares: "open_tickets"
CREATE VIEW open_tickets WITH (security_invoker=true) AS  SELECT tickets.tenant,
    tickets.id,
    tickets.title,
    tickets."isOpen"
   FROM tickets
  WHERE tickets."isOpen" = true;

ALTER TABLE "tickets" ENABLE ROW LEVEL SECURITY;

CREATE POLICY own_rows ON tickets AS PERMISSIVE FOR ALL TO public USING (((tenant)::text = NULLIF(current_setting('app.tenant'::text, true), ''::text)));
