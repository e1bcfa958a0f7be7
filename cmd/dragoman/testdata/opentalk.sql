-- A small site, with only the tables and columns that "import k3k" reads.
CREATE FUNCTION id(n int) RETURNS uuid LANGUAGE sql AS $$ SELECT ('00000000-0000-4000-8000-' || lpad(n::text, 12, '0'))::uuid $$;

CREATE TABLE refinery_schema_history (version) AS VALUES (23);
CREATE TABLE tenants (id, oidc_tenant_id) AS VALUES (id(1), 'main'), (id(2), 'other');
CREATE TABLE assets (tenant_id) AS VALUES (id(1));
CREATE TABLE users (id, tenant_id, oidc_sub, email, display_name, language) AS VALUES
	(id(11), id(1), 'ann', 'ann@example.org', 'Ann Müller', 'de-DE'),
	(id(12), id(1), 'ben', 'ben@example.org', 'Ben', ''),
	(id(13), id(2), 'eve', 'eve@example.org', 'Eve', '');
CREATE TABLE rooms (id, tenant_id, created_by, created_at, password, waiting_room) AS VALUES
	(id(21), id(1), id(11), now(), 'sesame', true),
	(id(22), id(1), id(11), now(), NULL, false),
	(id(23), id(1), id(11), now(), '', false),
	(id(24), id(2), id(13), now(), NULL, false);
CREATE TABLE events (id, room, tenant_id, created_by, created_at, updated_at, title, description, is_adhoc, is_time_independent,
	is_all_day, starts_at, starts_at_tz, ends_at, ends_at_tz, duration_secs, is_recurring, recurrence_pattern) AS VALUES
	(id(31), id(21), id(1), id(11), now(), now(), 'Weekly', '', false, false,
		false, timestamptz '2099-01-05 09:00Z', 'Europe/Berlin', timestamptz '2099-01-26 10:00Z', 'Europe/Berlin', 3600, true, 'RRULE:FREQ=WEEKLY;COUNT=4'),
	(id(32), id(22), id(1), id(11), now(), now(), 'Any time', '', false, true, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
CREATE TABLE event_exceptions (event_id, exception_date, created_at, kind, title, description, is_all_day, starts_at, starts_at_tz, ends_at, ends_at_tz) AS VALUES
	(id(31), timestamptz '2099-01-12 09:00Z', now(), 'cancelled', NULL, NULL, NULL, NULL, NULL, NULL, NULL),
	(id(31), '2099-01-19 09:00Z', now(), 'modified', 'Moved', NULL, false, timestamptz '2099-01-20 09:00Z', 'UTC', timestamptz '2099-01-20 11:00Z', 'UTC');
CREATE TABLE event_invites (event_id, invitee, created_at, status) AS VALUES (id(31), id(12), now(), 'tentative');
CREATE TABLE event_email_invites (event_id, email, created_at) AS VALUES (id(31), 'guest@example.org', now());
CREATE TABLE event_favorites (event_id, user_id) AS VALUES (id(31), id(12));
CREATE TABLE invites (id, room, created_at, active, expiration) AS VALUES (id(41), id(21), now(), true, NULL::timestamptz);
CREATE TABLE sip_configs (room, sip_id, password, enable_lobby) AS VALUES
	(id(21), '0000000021', '0123456789', false),
	(id(23), '0000000023', '0123456789', true);
