-- Functions whose arguments or results have changed.
DROP FUNCTION IF EXISTS ql3_home.job_rows(boolean),
                        ql3_home.job_rows(boolean, text[]),
                        ql3_home.job_rows(text),
                        ql3_home.running_job(text);
