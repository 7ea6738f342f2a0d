UPDATE ql3_home.records AS a SET job_id = c.job_id, process_id = c.process_id
  FROM ql3_queue.jobs AS c WHERE ql3_home.is_current(a.*, c.id, date_part('epoch', c.created_at)) AND a.job_id IS NULL;
