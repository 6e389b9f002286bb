package console

// The ACL rules of the two roles. Both may learn the names of all keys, and neither can
// read or write a value.
const (
	Viewer = "%R~* +ring|console +ring|history +ring|inspect +ring|status +ring|nodes +ring|slots +ring|plan " +
		"+ring|pins +ring|changes +ring|events +ring|hotkeys +ring|bigkeys +ring|why +ring|memory +ring|browse +ring|peek +ring|protection +ring|compression +ring|rules"
	Operator = "%R~* +ring -ring|stop -ring|restart"
)
