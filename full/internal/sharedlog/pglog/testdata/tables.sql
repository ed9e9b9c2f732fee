-- Written by commit 8e6f9fcf and dumped with pg_dump --inserts --no-owner, without its settings.
CREATE TABLE public.dongne_floors (
    log text NOT NULL COLLATE pg_catalog."C",
    floor bigint NOT NULL
);
CREATE TABLE public.dongne_objects (
    prefix text NOT NULL COLLATE pg_catalog."C",
    name bytea NOT NULL,
    data bytea NOT NULL
);
CREATE TABLE public.dongne_slots (
    log text NOT NULL COLLATE pg_catalog."C",
    slot bigint NOT NULL,
    hash bytea NOT NULL,
    data bytea NOT NULL
);
INSERT INTO public.dongne_floors VALUES ('pay/log', 3);
INSERT INTO public.dongne_objects VALUES ('pay/log/snapshots', '\x686561642f33', '\x7374617465');
INSERT INTO public.dongne_slots VALUES ('pay/log', 3, '\x0813b9a56e80b40be7217e8fef5d45c4cd4f0fb737d83ce23db3c07557942c79', '\x736c6f7433');
INSERT INTO public.dongne_slots VALUES ('pay/log', 4, '\x5c33dc2bb891024eec80799b9826fc57c82b8683c4e7f86e218d4fa0966d66cb', '\x736c6f7434');
ALTER TABLE ONLY public.dongne_floors
    ADD CONSTRAINT dongne_floors_pkey PRIMARY KEY (log);
ALTER TABLE ONLY public.dongne_objects
    ADD CONSTRAINT dongne_objects_pkey PRIMARY KEY (prefix, name);
ALTER TABLE ONLY public.dongne_slots
    ADD CONSTRAINT dongne_slots_pkey PRIMARY KEY (log, slot);
